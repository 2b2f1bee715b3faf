package volumes

import (
	"context"
	"fmt"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/volume"
)

// Convert gives a volume that is a plain directory the form of a new one.
func (v Volume) Convert(ctx context.Context) error {
	s, err := v.state(ctx)
	if err != nil {
		return err
	}
	if s.Claim.Machine == "" || s.Request.Machine != "" {
		return fmt.Errorf("%s is being created, moved or replaced; see `peer why %[1]s`", s.Key)
	}

	v.Say("%s is on %s; if it needs a conversion, its pods restart for the last changes", s.Key, s.Home())
	got, err := v.Peer.ConvertVolume(ctx, &apiv1.ConvertVolumeRequest{Key: v.Key, Machine: s.Home()})
	if err != nil {
		return err
	}
	if !got.GetConverted() {
		v.Print(fmt.Sprintf("%s needs no conversion\n", s.Key))
		return nil
	}

	if _, err := v.await(ctx, volume.StepHold, func(s state) bool { return s.Held() && !s.IsConverting() }); err != nil {
		return err
	}
	v.Print(fmt.Sprintf("%s is converted\n", s.Key))
	return nil
}
