// Package console tries the console of `holdfast dev` in Chromium, with other people's programs: behind nginx, and with
// the records of Confluent's Python serializers. Its tests need the build tag rig.
package console
