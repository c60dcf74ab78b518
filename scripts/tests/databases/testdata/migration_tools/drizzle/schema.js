// The tables come from a custom migration too.
