// Package observe keeps the findings of machines about themselves and their pods, outside of the log.
//
// Each machine runs its checks at their intervals, and sends its findings to the other machines when they change. So any peer
// can answer `peer status` without asking. `peer why` and `peer doctor` have the checks run at once.
//
// The same exchange carries the sender's time, which shows clocks that are wrong.
//
// A board keeps typed findings, in the words of `peer doctor`. words.go converts those words, and wire.go the messages of the API.
package observe
