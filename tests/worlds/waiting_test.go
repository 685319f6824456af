package worlds_test

// waiting lists the accidents that the product is known not to survive, by the fault that brings each about. The operator asks
// no question while such a fault lasts; all other judges go on. Every report prints this list, and it only shrinks.
var waiting = map[string]string{
	"cut-link": "health and can-stop do not know that two brokers cannot reach each other",
}
