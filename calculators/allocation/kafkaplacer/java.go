package kafkaplacer

import (
	"cmp"
	"math"
	"slices"
	"unicode/utf16"
)

// This file reproduces the parts of Java's library that decide the results of Kafka's striped allocator.

// javaRandom generates the same numbers as java.util.Random, whose documentation defines the algorithm.
type javaRandom uint64

const (
	javaMultiplier = 0x5DEECE66D
	javaIncrement  = 0xB
	javaMask       = 1<<48 - 1
)

func newJavaRandom(seed int64) javaRandom {
	return javaRandom((uint64(seed) ^ javaMultiplier) & javaMask)
}

// next31 advances the 48-bit state, and returns its highest 31 bits.
func (r *javaRandom) next31() int32 {
	*r = (*r*javaMultiplier + javaIncrement) & javaMask
	return int32(*r >> (48 - 31))
}

// intN is nextInt(n): it returns a number from 0 to n-1.
func (r *javaRandom) intN(n int) int {
	bound := int32(n)
	bits := r.next31()
	if isPowerOfTwo := bound&(bound-1) == 0; isPowerOfTwo {
		return int((int64(bound) * int64(bits)) >> 31) // Java takes the highest bits: for n = 8, the highest three.
	}
	// All results must be equally likely. The 31-bit numbers form blocks of n: for n = 10, these are 0-9, 10-19,
	// and so on. The last block is incomplete and would favor the low results, so Java draws again if bits is in it.
	for {
		blockStart := bits - bits%bound
		blockEnd := int64(blockStart) + int64(bound) - 1
		if blockEnd <= math.MaxInt32 {
			return int(bits % bound)
		}
		bits = r.next31()
	}
}

// javaShuffle is java.util.Collections.shuffle.
func javaShuffle[T any](r *javaRandom, list []T) {
	for i := len(list); i > 1; i-- {
		j := r.intN(i)
		list[i-1], list[j] = list[j], list[i-1]
	}
}

// javaHash is String.hashCode, mixed as java.util.HashMap does.
func javaHash(s string) uint32 {
	h := uint32(0)
	for _, unit := range utf16.Encode([]rune(s)) {
		h = 31*h + uint32(unit)
	}
	return h ^ (h >> 16)
}

// hashMapOrder returns the racks in the iteration order of a java.util.HashMap. It assumes that the keys are the
// racks' names, and that they were added in the given order.
//
// A HashMap iterates bucket by bucket, and a bucket with few keys keeps them in the order in which they were put. So
// a stable sort by bucket gives the same order.
func hashMapOrder(racks []*rack) []*rack {
	const initialCapacity, loadFactor = 16, 0.75 // These are the defaults of HashMap.
	buckets := uint32(initialCapacity)
	for float64(len(racks)) > loadFactor*float64(buckets) {
		buckets *= 2
	}
	out := slices.Clone(racks)
	bucketOf := func(r *rack) uint32 { return javaHash(r.name) % buckets }
	slices.SortStableFunc(out, func(a, b *rack) int { return cmp.Compare(bucketOf(a), bucketOf(b)) })
	return out
}
