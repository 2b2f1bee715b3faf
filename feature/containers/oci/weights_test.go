package oci

import "testing"

func TestWeightsAreProportionalWithinTheKernelsRange(t *testing.T) {
	for cpu, want := range map[int64][2]int64{0: {51, 5}, 1: {51, 5}, 300: {307, 30}, 1200: {1228, 120}, 512_000: {262_144, 10_000}} {
		_, v1 := weightSetting(cpu, false)
		_, v2 := weightSetting(cpu, true)
		if [2]int64{v1, v2} != want {
			t.Errorf("%dm weigh %d and %d, want %v", cpu, v1, v2, want)
		}
	}
}
