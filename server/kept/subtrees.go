package kept

import "github.com/remit-io/remit/fsm"

// maxSubtreeBytes limits the surveys of subtrees that a node keeps. One that is dropped is made again for the next page.
const maxSubtreeBytes = 64 << 20

// A subtreeKey has the reader, because not all may see the same groups.
type subtreeKey struct{ reader, uri string }

// Recall gives a subtree the survey that was kept for it with a version of a project, if there is one.
func (v *Versions) Recall(project *fsm.Project, reader string, subtree *fsm.Subtree) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if p := v.with(project); p != nil {
		if kept, ok := p.subtrees[subtreeKey{reader, subtree.URI}]; ok {
			*subtree = kept
		}
	}
}

// Remember keeps the survey of a subtree as long as the version of the project, if that is kept. To make room, it drops those of the
// versions that were not used for longest.
func (v *Versions) Remember(project *fsm.Project, reader string, subtree *fsm.Subtree) {
	v.mu.Lock()
	defer v.mu.Unlock()
	own, key := v.with(project), subtreeKey{reader, subtree.URI}
	if own == nil || subtree.Bytes() == 0 || own.subtrees[key].URI != "" {
		return
	}
	bytes := subtree.Bytes() + int64(len(reader)+len(subtree.URI))
	for {
		var oldest *place
		total := bytes
		for _, p := range v.all {
			if total += p.subtreeBytes; p.subtreeBytes > 0 && (oldest == nil || p.used < oldest.used) {
				oldest = p
			}
		}
		if total <= maxSubtreeBytes || oldest == nil {
			break
		}
		oldest.subtrees, oldest.subtreeBytes = nil, 0
	}
	if own.subtrees == nil {
		own.subtrees = map[subtreeKey]fsm.Subtree{}
	}
	own.subtrees[key], own.subtreeBytes = *subtree, own.subtreeBytes+bytes
}
