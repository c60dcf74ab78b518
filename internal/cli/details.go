package cli

import "github.com/spf13/cobra"

const detailsFlag = "details"

// AddDetailsFlag is for a command that summarizes a long plan or preview.
func AddDetailsFlag(cmd *cobra.Command) {
	cmd.Flags().Bool(detailsFlag, false, "list everything that a long preview would summarize")
}

// WantsDetails is false for a command without that flag.
func WantsDetails(cmd *cobra.Command) bool {
	isSet, _ := cmd.Flags().GetBool(detailsFlag)
	return isSet
}
