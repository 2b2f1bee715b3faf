package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// tmpfs mounts a directory in memory. As in Docker, its files can't be executed unless an option says exec.
func (s *service) tmpfs(target string, size types.UnitBytes, options ...string) {
	if !slices.Contains(options, "exec") {
		options = append(options, "noexec")
	}
	options = slices.DeleteFunc(options, func(option string) bool { return option == "exec" })

	at := s.mount(target, false)
	s.out[at+"tmpfs"] = api.Bytes(max(int64(size), 0))
	s.set(at+"options", api.List(unique(options)...))
}

// mountTmpfs converts an entry of tmpfs.
func (s *service) mountTmpfs(text string) {
	target, all, _ := strings.Cut(text, ":")

	var size types.UnitBytes
	var options []string
	for option := range strings.SplitSeq(all, ",") {
		value, sized := strings.CutPrefix(option, "size=")
		switch {
		case sized && size.DecodeMapstructure(value) == nil:
		case accept(&option, "", "rw", "nosuid", "nodev"):
		case option == "exec" || pod.TmpfsOption.MatchString(option):
			options = append(options, option)
		default:
			s.omit("tmpfs", "the option %s has no counterpart", option)
		}
	}

	s.tmpfs(target, size, options...)
}

// mountTmpfsVolume converts an entry of volumes with the type tmpfs.
func (s *service) mountTmpfsVolume(v types.ServiceVolumeConfig) {
	settings := cmp.Or(v.Tmpfs, &types.ServiceVolumeTmpfs{})

	var options []string
	if mode := take(&settings.Mode); mode != 0 {
		options = append(options, fmt.Sprintf("mode=%04o", mode))
	}
	if v.ReadOnly {
		options = append(options, "ro")
	}

	s.tmpfs(v.Target, take(&settings.Size), options...)
}
