package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/sim/lab"
)

// leftovers reports what the machines have kept of pods and volumes that are gone, after two rounds in a row.
func (j *judge) leftovers(ctx context.Context) error {
	pods, noPods := j.objects(ctx, 1, "Pod")
	apps, noApps := j.objects(ctx, 1, "Deployment")
	volumes, noVolumes := j.clients[1].Volumes(ctx, &apiv1.VolumesRequest{})
	if err := errors.Join(noPods, noApps, noVolumes); err != nil {
		return err
	}

	var addresses, found []string
	for _, objects := range []map[string]object{pods, apps} {
		for _, o := range objects {
			addresses = append(addresses, o.String("status.address"))
		}
	}
	for _, m := range allMachines() {
		var here []string
		for _, p := range pods {
			if p.String("status.machine") == lab.Name(m) {
				here = append(here, p.id[:12])
			}
		}

		for _, thing := range slices.Concat(j.ofOtherPods(m, here), j.inNetwork(m, len(here), addresses), j.unlistedData(m, volumes.GetData())) {
			found = append(found, fmt.Sprintf("m%d keeps %s", m, thing))
		}
	}

	for _, thing := range found {
		if slices.Contains(j.suspects, thing) {
			j.report.breach("%s", thing)
		}
	}
	j.suspects = found
	return nil
}

func glob(patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern)
		paths = append(paths, found...)
	}
	return paths
}

// mounts returns the mount points of a machine.
func (c *cluster) mounts(machine int) (list []string) {
	table, _ := os.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(table)) {
		if strings.Contains(line, c.Namespace(machine)) || strings.Contains(line, c.dataDir(machine)) {
			list = append(list, strings.Fields(line)[4])
		}
	}
	return list
}

// ofOtherPods returns the containers, mounts, cgroups and files of a machine that are named after pods that are not there.
func (c *cluster) ofOtherPods(machine int, here []string) (list []string) {
	scope := c.Namespace(machine)
	containers, _ := exec.Command("ctr", "-a", c.Containerd(), "-n", scope, "containers", "ls", "-q").Output()
	paths := glob("/run/netns/*"+scope+"*", "/sys/fs/cgroup/*/"+scope+"/*", "/sys/fs/cgroup/"+scope+"/*",
		"/run/starling/*/"+scope+"/*[0-9a-f]", c.dataDir(machine)+"/pods/pods/*/logs")

	ids := regexp.MustCompile(`\b([0-9a-f]{12})(?:[0-9a-f]{4})?\b`)
	for _, name := range slices.Concat(strings.Fields(string(containers)), c.mounts(machine), paths) {
		if slices.ContainsFunc(ids.FindAllStringSubmatch(name, -1), func(id []string) bool { return !slices.Contains(here, id[1]) }) {
			list = append(list, name+" of a pod that is not there")
		}
	}
	return list
}

// inNetwork returns the links of a machine beyond its pods, and the addresses in its routes and rules that no object has.
func (c *cluster) inNetwork(machine, pods int, addresses []string) (list []string) {
	network, _ := c.inside(machine, "", "sh", "-c", "ip -o link; ip -6 route show table all; nft list ruleset")
	if links := len(regexp.MustCompile(`(?m)^\d+: slp`).FindAllString(network, -1)); links > pods {
		list = append(list, fmt.Sprintf("%d links for %d pods", links, pods))
	}

	network = withoutMasks(withoutExpiring(network))
	cluster := strings.Join(strings.Split(slices.Max(addresses), ":")[:3], ":")
	isOfMachine := regexp.MustCompile(`/|:0:1$|:0:ffff$`) // ranges, and the machines' own addresses
	for _, address := range regexp.MustCompile(cluster+`:[0-9a-f:/]+`).FindAllString(network, -1) {
		if !slices.Contains(addresses, address) && !isOfMachine.MatchString(address) {
			list = append(list, "the address "+address+" in its routes or rules")
		}
	}
	return list
}

// withoutExpiring removes those elements from a listing of nft that the kernel deletes by itself. The record of a refused
// connection outlasts its pod by up to two minutes, which is longer than a round.
func withoutExpiring(ruleset string) string {
	return regexp.MustCompile(`[0-9a-f:]+( \. \S+)+( timeout \w+)? expires \w+`).ReplaceAllString(ruleset, "")
}

// withoutMasks removes the comparisons under a mask from a listing of nft. Their values only look like addresses.
func withoutMasks(ruleset string) string {
	return regexp.MustCompile(`& [0-9a-f:]+ == [0-9a-f:]+`).ReplaceAllString(ruleset, "")
}

// unlistedData returns the directories, images and mounts of a machine's volumes that `peer volume ls` does not explain.
func (c *cluster) unlistedData(machine int, listed []*apiv1.VolumeData) (list []string) {
	root := c.dataDir(machine) + "/volumes/"
	dirOf := func(path string) string {
		parts := strings.SplitN(strings.TrimPrefix(path, root), "/", 3)
		return filepath.Join(parts[:min(len(parts), 2)]...)
	}

	var images []string
	for _, file := range glob("/sys/block/loop*/loop/backing_file") {
		path, _ := os.ReadFile(file)
		images = append(images, strings.TrimSpace(string(path)))
	}
	dirs := slices.DeleteFunc(glob(root+"*/*"), func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || !info.IsDir()
	})

	for i, path := range slices.Concat(images, dirs, c.mounts(machine)) {
		isListed := slices.ContainsFunc(listed, func(d *apiv1.VolumeData) bool {
			return d.GetMachine() == lab.Name(machine) && dirOf(d.GetDir()) == dirOf(path)
		})
		isAttachedTwice := i < len(images) && slices.Index(images, path) != i
		if strings.HasPrefix(path, root) && (!isListed || isAttachedTwice || strings.Contains(path, "(deleted)")) {
			list = append(list, path+", which `peer volume ls` does not explain")
		}
	}
	return list
}
