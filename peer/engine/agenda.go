package engine

import (
	"slices"
)

// agenda holds the times and events at which objects are evaluated.
type agenda struct {
	queue   []*tracked
	wakes   wakeQueue
	topics  index
	asked   index             // machine name -> objects that need the voters' answers about it
	members map[string]string // machine name -> its topic, one copy of each
}

func newAgenda() *agenda {
	return &agenda{topics: index{}, asked: index{}, members: map[string]string{}}
}

// add queues an object for this turn.
func (e *agenda) add(t *tracked) {
	if !t.marked {
		t.marked = true
		e.queue = append(e.queue, t)
	}
}

// wakeTopic marks all objects that wait for the topic.
func (e *agenda) wakeTopic(topic string) { e.wakeIndex(e.topics, topic) }

func (e *agenda) wakeIndex(ix index, topic string) {
	for _, t := range ix.sorted(topic) {
		if t.unseen {
			continue // it will be evaluated anyway
		}
		for _, try := range t.tries {
			try.woken = true
		}
		e.add(t)
	}
}

func (e *agenda) sortQueue() { sortTracked(e.queue) }

func (e *agenda) setTopics(t *tracked, topics []string) {
	slices.Sort(topics)
	topics = slices.Compact(topics)
	if slices.Equal(t.topics, topics) {
		return
	}
	for _, topic := range t.topics {
		e.topics.remove(topic, t)
	}
	t.topics = slices.Clone(topics)
	for _, topic := range topics {
		e.topics.add(topic, t)
	}
}

// While an object waits for a silent machine, the voters are asked about that machine: once for
// all objects that wait.

// setAsked records the machines about which the object needs the voters' answers.
func (e *agenda) setAsked(t *tracked, machines []string) {
	if slices.Equal(t.asks, machines) {
		return
	}
	for _, name := range t.asks {
		e.asked.remove(name, t)
	}
	t.asks = machines
	for _, name := range machines {
		e.asked.add(name, t)
	}
}

// memberTopic is the topic of one machine's liveness. A change wakes all objects that depend on it.
func (e *agenda) memberTopic(machine string) string {
	topic, ok := e.members[machine]
	if !ok {
		topic = "member/" + machine
		e.members[topic[len("member/"):]] = topic
	}
	return topic
}
