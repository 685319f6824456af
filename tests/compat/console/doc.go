// Package console tests the web console of `holdfast dev` in Chromium together with third-party software: behind
// nginx, and with records from Confluent's Python serializers. The tests need the build tag rig.
package console
