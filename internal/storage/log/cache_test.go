package log

import "testing"

func TestCache_IsBoundedAndKeepsWhatIsUsed(t *testing.T) {
	var c Cache
	key := func(n int) cacheKey { return cacheKey{part: int64(n)} }
	for n := range 100 {
		c.put(key(n), n, CacheBytes/10)
		if c.get(key(0)) != 0 || c.Bytes() > CacheBytes {
			t.Fatalf("after %d: the first is %v, in %d bytes", n, c.get(key(0)), c.Bytes())
		}
	}
	c.Age()
	c.get(key(99))
	c.Age()
	if c.get(key(99)) != 99 || c.get(key(0)) != nil {
		t.Errorf("what was used is %v, and what was not is %v", c.get(key(99)), c.get(key(0)))
	}
	c.put(key(1), 1, 2*CacheBytes)
	if c.get(key(1)) != 1 || c.get(key(99)) != nil {
		t.Error("what is larger than the cache does not take its place")
	}
	c.Age()
	c.Age()
	if c.Bytes() != 0 {
		t.Errorf("%d bytes that nobody uses", c.Bytes())
	}
}
