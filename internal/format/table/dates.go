package table

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/server/lazyregexp"
)

// Libraries that parse dates in any format choose between 01/02/2027 as January and as February. This file returns every reading, so that
// an import can reject an expiry that is ambiguous.

// Orders are those in which people write the numbers of a day.
var Orders = []string{"dmy", "mdy", "ymd"}

const weekday = `(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*\.?,? )?`

var (
	// The last group of each of these is the time of day.
	numbersOfDay = lazyregexp.New(`^(\d{1,4})[./-] ?(\d{1,2})[./-] ?(\d{1,4})\.?(?:(?:,? +|T)(\d.*))?$`)
	compactDay   = lazyregexp.New(`^((?:19|2\d|99)\d\d)([01]\d)([0-3]\d)()$`)
	dayThenMonth = lazyregexp.New(`(?i)^` + weekday + `(\d{1,2})(?:st|nd|rd|th|\.)?[ /-]([a-z]{3,9})\.?,?[ /-](\d\d|\d{4})(?:,? +(?:at )?(\d.*))?$`)
	monthThenDay = lazyregexp.New(`(?i)^` + weekday + `([a-z]{3,9})\.? +(\d{1,2})(?:st|nd|rd|th)?,? (\d{4})(?:,? +(?:at )?(\d.*))?$`)

	timeOfDay = lazyregexp.New(`^(\d{1,2})(:\d\d(?::\d\d(?:[.,]\d+)?)?)?[ \x{202f}]?(?:([AP])\.?M\.?)? ?(Z|UTC|GMT)?([+-]\d.*)?$`)
	// sinceEpoch is how a spreadsheet counts days, without the format of a date: from 1968 to 2145.
	sinceEpoch = lazyregexp.New(`^[2-8]\d{4}([.,]\d+)?$`)
	// unixTime is seconds or milliseconds since 1970: from 2001 to 2128.
	unixTime = lazyregexp.New(`^([1-4]\d{9})(\d{3})?$`)
)

// Readings are the days that a date can mean, as 2027-01-05. They are empty for a day that does not exist.
type Readings struct {
	// Days has a day for each of the Orders in which the date is valid.
	Days map[string]string
	// IsFixed is whether the text itself gives the order, with a month's name or a full year in front.
	IsFixed bool
	// HasCentury is whether the year has four digits.
	HasCentury bool

	clock string
}

// ReadingsOf returns what a text can mean, and whether it has the form of a date.
func ReadingsOf(text string) (Readings, bool) {
	if len(text) < len("1/1/27") || len(text) > 64 || !strings.ContainsAny(text, "0123456789") {
		return Readings{}, false
	}
	orders, parts := Orders, numbersOfDay.FindStringSubmatch(text)
	if parts == nil {
		parts = compactDay.FindStringSubmatch(text)
	}
	if parts == nil {
		if parts = monthThenDay.FindStringSubmatch(text); parts != nil {
			parts[1], parts[2] = parts[2], parts[1]
		} else if parts = dayThenMonth.FindStringSubmatch(text); parts == nil {
			return Readings{}, false
		}
		if orders, parts[2] = Orders[:1], monthNumber(parts[2]); parts[2] == "" {
			return Readings{}, false
		}
	}
	r := Readings{
		Days: map[string]string{}, IsFixed: len(orders) == 1 || len(parts[1]) == 4, HasCentury: len(parts[1]) == 4 || len(parts[3]) == 4, clock: parts[4],
	}
	for _, order := range orders {
		if day, ok := dayIn(order, parts[1:4]); ok {
			r.Days[order] = day
		}
	}
	return r, true
}

func monthNumber(name string) string {
	for month := time.January; month <= time.December; month++ {
		if strings.HasPrefix(strings.ToLower(month.String()), strings.ToLower(name)) {
			return strconv.Itoa(int(month))
		}
	}
	return ""
}

// Different returns the days, each once.
func (r Readings) Different() (days []string) {
	for _, order := range Orders {
		if day := r.Days[order]; day != "" && !slices.Contains(days, day) {
			days = append(days, day)
		}
	}
	return days
}

// Date turns a day, or a time, as spreadsheets write it into the form 2027-01-05 or 2027-01-05T17:00:00, with its zone if it has one. Other
// texts come as they are. The order says which of the numbers is the day, if that is not clear.
func Date(text, order string) (string, error) {
	if sinceEpoch.MatchString(text) {
		return "", wrong("%s is a spreadsheet serial date: format the column as a date", text)
	}
	if parts := unixTime.FindStringSubmatch(text); parts != nil {
		milliseconds, _ := strconv.ParseInt(parts[1]+cmp.Or(parts[2], "000"), 10, 64)
		return time.UnixMilli(milliseconds).UTC().Format(time.RFC3339Nano), nil
	}
	r, ok := ReadingsOf(text)
	if !ok {
		return text, nil
	}
	day, days := r.Days[order], r.Different()
	switch {
	case len(days) == 1:
		day = days[0]
	case len(days) == 0, order != "" && day == "":
		return "", wrong("%s is not a valid date", text)
	case order == "":
		var readings []string
		for _, o := range Orders {
			if r.Days[o] != "" {
				readings = append(readings, r.Days[o]+" ("+o+")")
			}
		}
		return "", unclear("dates", "%s could be %s", text, strings.Join(readings, " or "))
	}
	if r.clock == "" {
		return day, nil
	}
	clock, ok := clockOf(r.clock)
	if !ok {
		return "", wrong("cannot parse the time in %s: write it as 17:00, or with a UTC offset as 17:00+01:00", text)
	}
	return day + "T" + clock, nil
}

// clockOf writes a time of day with 24 hours. Its fraction and its zone stay.
func clockOf(text string) (clock string, ok bool) {
	parts := timeOfDay.FindStringSubmatch(strings.ToUpper(text))
	if parts == nil || parts[2]+parts[3] == "" {
		return "", false
	}
	hour, _ := strconv.Atoi(parts[1])
	if hour > 23 || parts[3] != "" && (hour == 0 || hour > 12) {
		return "", false
	}
	if parts[3] != "" {
		hour %= 12
	}
	if parts[3] == "P" {
		hour += 12
	}
	if parts[4] != "" {
		parts[4] = "Z"
	}
	return fmt.Sprintf("%02d%s%s", hour, cmp.Or(parts[2], ":00"), cmp.Or(parts[5], parts[4])), true
}

// dayIn reads the numbers of a day in an order.
func dayIn(order string, numbers []string) (day string, ok bool) {
	var year, month, date int
	for i, letter := range order {
		n, _ := strconv.Atoi(numbers[i])
		switch isLong := len(numbers[i]) > 2; {
		case letter == 'y' && len(numbers[i]) == 2:
			year = 2000 + n
		case letter == 'y' && len(numbers[i]) == 4:
			year = n
		case letter == 'y' || isLong:
			return "", false
		case letter == 'm':
			month = n
		default:
			date = n
		}
	}
	t := time.Date(year, time.Month(month), date, 0, 0, 0, 0, time.UTC)
	return t.Format(time.DateOnly), t.Day() == date && int(t.Month()) == month
}
