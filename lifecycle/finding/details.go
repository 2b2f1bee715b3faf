package finding

import (
	"maps"
	"slices"
	"strings"
)

// Details holds the values of a finding that decisions read. Each may be zero. Objects are named as in pod/shop/web-1.
type Details struct {
	// Check names the check of a [MachineCheck], or one of an object's problems with the same code. It is a part of the problem's ID.
	Check string
	// Advice says that a finding of a machine names no problem. It does not count for the exit code of `doctor`.
	Advice bool
	// DropsVisitors says that a machine's firewall drops the requests to sites. Only that machine reads it, so it is no figure.
	DropsVisitors bool
	// Phase replaces the phase of a converged object, as "asleep" does.
	Phase string

	// Container names the container that the finding is about, and Quote is a masked line of its output.
	Container, Quote string
	// Names lists the names of the cluster that a pod has looked up, each as NAME.NAMESPACE. RecentNames has those of the last minutes.
	Names, RecentNames []string

	// Pod is the pod at fault, in a finding about a site or a service.
	Pod string
	// Backends names the services or deployments that do the failing work. Without any, the cause may lie with any dependency.
	Backends []string

	// From and To are the ends of a connection.
	From, To string
	// OtherEnd is the machine at the other end of a path. It has the problem too.
	OtherEnd string
	// Unreached lists the machines that the failing connections go to.
	Unreached []string
	// Machines lists the other ends of a machine's links, and Carrier is the machine that carries those.
	Machines CommaList
	Carrier  string
	// Repeated says that the Allows have refused a connection more than once.
	Repeated bool

	// Data is the name of a volume's data for commands, such as m2/1. Version is that of the home that has written it.
	Data, Version string
}

// CommaList is a list whose figure has commas in place of spaces.
type CommaList []string

// figureField points to a typed field of a finding, with the name that it has among the figures of the API.
type figureField struct {
	name  string
	value any
}

// figureFields returns an array, so that neither it nor the large finding is moved to the heap.
func (f *Finding) figureFields() [21]figureField {
	return [...]figureField{
		{"symptom", &f.Symptom}, {"explains", &f.Explains}, {"effect", &f.Effect},
		{"check", &f.Check}, {"advice", &f.Advice}, {"phase", &f.Phase},

		{"container", &f.Container}, {"line", &f.Quote}, {"names", &f.Names}, {"recent", &f.RecentNames},

		{"pod", &f.Pod}, {"behind", &f.Backends},

		{"from", &f.From}, {"to", &f.To}, {"otherEnd", &f.OtherEnd}, {"unreached", &f.Unreached},
		{"machines", &f.Machines}, {"carrier", &f.Carrier}, {"repeated", &f.Repeated},

		{"data", &f.Data}, {"dataVersion", &f.Version},
	}
}

// layerFigures has the figures that stand for each layer. Every release knows the figure evidence.
var layerFigures = [...]map[string]string{
	Cause: {"evidence": "why", "layer": "cause"}, Evidence: {"evidence": "why"}, Fact: {"evidence": "true"},
}

// EncodeFigures returns the figures with the typed fields among them, as the API carries a finding. It returns nil if there are none.
func (f Finding) EncodeFigures() map[string]string {
	figures := map[string]string{}
	maps.Copy(figures, layerFigures[f.Layer])
	for _, field := range f.figureFields() {
		if text := formatField(field.value); text != "" {
			figures[field.name] = text
		}
	}

	maps.Copy(figures, f.Figures)
	if len(figures) == 0 {
		return nil
	}
	return figures
}

// DecodeFigures sets the typed fields of a finding that has come through the API.
func (f *Finding) DecodeFigures() {
	for _, field := range f.figureFields() {
		if text := f.Figures[field.name]; text != "" {
			parseField(field.value, text)
		}
	}

	switch evidence := f.Figures["evidence"]; {
	case evidence == "":
	case evidence != "why":
		f.Layer = Fact
	case f.Figures["layer"] == Cause.String():
		f.Layer = Cause
	default:
		f.Layer = Evidence
	}
}

func formatField(field any) string {
	switch v := field.(type) {
	case *string:
		return *v
	case *[]string:
		return strings.Join(*v, " ")
	case *CommaList:
		return strings.Join(*v, ",")
	case *Symptoms:
		return v.String()
	case *bool:
		if *v {
			return "true"
		}
	}
	return ""
}

func parseField(field any, text string) {
	switch v := field.(type) {
	case *string:
		*v = text
	case *[]string:
		*v = strings.Fields(text)
	case *CommaList:
		*v = strings.Split(text, ",")
	case *bool:
		*v = text == "true"
	case *Symptoms:
		for name := range strings.SplitSeq(text, ",") {
			if i := slices.Index(symptomNames[:], name); i >= 0 { // other releases know further ones
				*v |= 1 << i
			}
		}
	}
}
