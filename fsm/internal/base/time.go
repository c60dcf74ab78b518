package base

import "fmt"

// UTC formats Unix milliseconds as RFC 3339, in whole seconds. This package must not import time, which gives access to the clock.
func UTC(ms int64) string {
	days, seconds := ms/86_400_000, ms/1000%86_400
	// Convert the days since 1970 to a date. Years begin in March here, so that a leap day comes last.
	days += 719_468
	era := days / 146_097
	ofEra := days % 146_097
	year := (ofEra - ofEra/1460 + ofEra/36_524 - ofEra/146_096) / 365
	ofYear := ofEra - (365*year + year/4 - year/100)
	month := (5*ofYear + 2) / 153
	day := ofYear - (153*month+2)/5 + 1
	year += era * 400
	if month += 3; month > 12 {
		month, year = month-12, year+1
	}
	return fmt.Sprintf("%04d-%02d-%02dT%02d:%02d:%02dZ", year, month, day, seconds/3600, seconds/60%60, seconds%60)
}
