// What access a principal still has. The node finds it and draws the conclusion.
import type { Api, Values } from '../api';

export type Verdict = `ACCESS_VERDICT_${'NONE' | 'REMAINS' | 'UNKNOWN' | 'BLOCKED'}`;

export interface Finding {
  kind: string;
  /** NONE marks a note. */
  verdict: Verdict;
  project_name: string;
  message: string;
  remedy: string;
  /** Whether a removal in that project takes it. */
  removable: boolean;
}

export interface RemainingAccess {
  verdict: Verdict;
  summary: string;
  findings: Finding[];
  project_names: string[];
  identity_provider: string;
  /** Whether the principal is stopped or deactivated in the project of the request. */
  stopped: boolean;
  token: string;
}

/** A conclusion that somebody acts on includes every acknowledged write. */
export const latest = { consistency: 'FULLY_CONSISTENT' };

export const readRemaining = (api: Api, project: string, principal: string, more: Values, signal?: AbortSignal) =>
  api.get<RemainingAccess>(
    '/organisation-service/v1/remaining-access',
    { project_name: project, principal_id: principal, ...more },
    signal,
  );

/** sentence is for a summary or a remedy. A finding's message can begin with a name, whose case matters. */
export const sentence = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

export function Findings({ all }: { all: Finding[] }) {
  if (all.length === 0) return null;
  const remedies = new Set(all.map((finding) => finding.remedy).filter(Boolean));
  return (
    <>
      <ul class="findings">
        {all.map(({ message, verdict }) => (
          <li key={message} class={verdict === 'ACCESS_VERDICT_NONE' ? 'muted' : undefined}>
            <bdi>{message}</bdi>
          </li>
        ))}
      </ul>
      {[...remedies].map((remedy) => (
        <p key={remedy}>
          <bdi>{sentence(remedy)}</bdi>
        </p>
      ))}
    </>
  );
}

/** Staying previews what a removal does not take. */
export function Staying({ access }: { access: RemainingAccess }) {
  const staying = access.findings.filter((finding) => !finding.removable);
  if (staying.length === 0) return null;
  return (
    <section class="preview" aria-labelledby="remaining" tabIndex={0}>
      <h3 id="remaining" class="warning">
        What remains
      </h3>
      <Findings all={staying} />
    </section>
  );
}
