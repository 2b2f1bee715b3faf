// Package sim runs many peers in virtual time, with faults, from one seed.
//
// A [World] contains machines. Each machine runs the production [peer.Core] on a simulated disk,
// host, clock and network. It drives the core like peer.Driver: it gathers events, makes one commit,
// and then carries out all effects. Everything that happens is an event in one queue, and the seed
// determines every choice. The command that a failure prints therefore repeats it exactly.
//
// A seed first draws its weather: which faults occur, and how often. Leaving out features at random
// reaches states that a little of everything never reaches (Groce et al., "Swarm Testing", 2012).
// People and faults then act for a while. After that the faults end, everything is mended, and the
// cluster must keep its promises within a limited time.
//
// In some seeds the storm ends only for a majority. A minority stays broken, and the rest must come
// to rest without it (majority.go).
//
// In some seeds the machines are in two homes and a rented place (places.go). Links then work one way
// or not at all, and connections need carriers (connections.go). That lasts beyond the storm.
//
// With [Config.Sync], volumes are images on a model of DRBD (sync.go). Their protocol blocks, so it runs in coroutines (tasks.go).
//
// In some seeds graces are short, boot-time clocks drift, and machines of the old release take part (lease_faults.go, releases.go).
// Guards freeze, thaw and kill (guard.go).
//
// Begin with testdata/three.txt, a short transcript that a test plays. Then read world.go,
// machine.go (a machine and its peer), driver.go (which drives the core), network.go, gossip.go,
// connections.go, host.go and package disk (its environment), weather.go (the faults and their ranges), people.go,
// faults.go, removed.go, hostile.go, numbers.go, rot.go, deaddisk.go, pause.go, levels.go,
// places.go, ranks.go, thief.go, rollout.go, trials.go, maintenance.go and shutdown.go (the events), and the check files.
//
// The invariants of the design are checked here:
//
//	 1  equal heads, equal bytes        checker.equal, after each durable turn and at the end
//	 2  no acknowledged change is lost  checker.acknowledged, sent and started; kept at the end
//	 3  no entry has two contents       checker.batch, for each entry that becomes durable
//	 4  the fold ignores the order      checker.refold, now and then and at the end
//	 5  only owners change fields       checker.fields, for each object that a turn touched
//	 6  no machine is overcommitted     checker.hosted, at each start; hostNetwork.Detach
//	 7  one running instance            leased: checker.alone and thawing; others: acting,
//	                                    before each action, and misplaced at the end; voters
//	 8  no address twice                checker.addresses and misrouted, at the end
//	 9  a rollback is exact             checker.rolledBack, at each rollback
//	10  at rest, or with a reason       checker.settle, also with a minority that stays broken
//	11  limits are kept                 checker.queue, waking, begun and spends always; figures and
//	                                    churn at rest
//	12  a rollout keeps its bounds      checker.rollout, at each decision about a deployment;
//	                                    checker.replaced, at each restart of one of its containers
//	13  the same seed, the same trace   RunTwice, for each seed of TestShortSeeds
//	14  pods have the latest data       simHost.write, at each start and round; checker.thawing
//	15  members change only their own   robbed, after each turn, action and vote, if [Config.Members]
//	16  what a plan says stays, stays   World.checkPlan, for each edit of TestWhatAPlanSaysStaysStays
//	17  planned moves keep the bounds   moveChecker, at each decision about a deployment or its pods
//	18  a shutdown loses no write       simHost.failedOver, at each failover
//	19  sync loses no write             syncChecker, at each promotion and write, if [Config.Sync]
//	20  only a proven revision spreads  trialChecker, at each decision about a deployment with bad revisions
//	21  a project runs one change set   deployers, at each success and at the end, in projects_seeds_test.go
//	22  once means once                 runChecker, at each start and at rest, in jobs_test.go
//	23  carried machines agree          discord, at the end: each object has one executor
//	24  the majority outlives a zone    crowdedZone, at the end, if three zones have managers
//
// To test the checkers, planted_test.go plants bugs (go test -tags planted ./sim). Some faults are
// invisible to a core and are tested with the real program: a disk that is copied to another
// machine (package store), torn files and flipped bits (package store), and a peer that is killed
// or cut off while people write (package test/soak).
package sim
