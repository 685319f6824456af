// Package planpages provides the web console's dialogs that change topics and groups. Each dialog first shows the
// effects of the change, as computed by package plan, and then asks for confirmation through package dialog. Package
// pages adds the dialogs to the console.
package planpages
