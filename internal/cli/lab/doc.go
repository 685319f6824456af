// Package lab is the commands lab, lab run and lab list. Package stage plays.
package lab
