package info

import "fmt"

func modulesLines(v *view, line func(name, value string)) {
	for _, m := range v.reporter.Node.Machine.Modules() {
		line("module", fmt.Sprintf("name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]", m.Name, m.Version))
	}
}

func searchFields() []field {
	return []field{
		{"search_number_of_indexes", func(v *view) string { return fmt.Sprint(v.machine.Indexes.Count) }},
		{"search_used_memory_indexes", func(v *view) string { return fmt.Sprint(v.machine.Indexes.Bytes) }},
		{"search_indexing", func(v *view) string { return yesNo(v.machine.Indexes.Building) }},
	}
}
