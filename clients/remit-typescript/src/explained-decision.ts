// The decision of a check with its cause, split into what the denied user may see and what they may not.
import type { Explanation } from './access.js';
import { hasReason } from './errors.js';

const genericDenial = 'You do not have permission to do this.';

/** For logs and support staff, and never for the denied user: it can name secret resources, groups and rules. */
export interface StaffDetails {
  /**
   * That of the cause, or without one, `ACCESS_CHANGED`, `CAUSE_UNKNOWN`, `KEY_CANNOT_EXPLAIN` or `SHADOW_MODE`. Like
   * `message`, it is empty if remit explains an allowed check.
   */
  readonly code: string;
  readonly message: string;
  /** Undefined with `ACCESS_CHANGED`, `KEY_CANNOT_EXPLAIN` and `SHADOW_MODE`. */
  readonly explanation: Explanation | undefined;
}

/**
 * The decision of a check, with its cause. Test `allowed`, because the object itself is always truthy. Printing it, or
 * sending it as JSON, reveals only what the denied user may see.
 */
export interface ExplainedDecision {
  readonly allowed: boolean;
  /** The only part that is safe to show to the denied user. It is empty if the check is allowed. */
  readonly publicMessage: string;
  /** What the denied user must not see. JSON and spreading omit it. */
  readonly staffOnly: StaffDetails;
}

/** Serializers copy an object's own properties, so the details are behind a getter of its class. */
class Decision implements ExplainedDecision {
  readonly allowed: boolean;
  readonly publicMessage: string;
  readonly #details: StaffDetails;

  constructor(allowed: boolean, details: StaffDetails) {
    this.allowed = allowed;
    this.publicMessage = allowed ? '' : details.explanation?.cause?.publicMessage || genericDenial;
    this.#details = details;
  }

  get staffOnly(): StaffDetails {
    return this.#details;
  }

  toString(): string {
    return this.publicMessage;
  }
}

/** Keeps the check's decision if the key lacks an admin permission. An error would turn every denial into an outage. */
export async function explainDecision(allowed: boolean, explaining: Promise<Explanation>): Promise<ExplainedDecision> {
  try {
    return explainedDecision(allowed, await explaining);
  } catch (error) {
    if (!hasReason(error, 'PERMISSION_MISSING')) throw error;
    const message =
      'The API key needs the admin role viewer to explain a check. ' +
      'Create such a key: remit key create NAME --admin-role viewer';
    return new Decision(allowed, { code: 'KEY_CANNOT_EXPLAIN', message, explanation: undefined });
  }
}

/** Never overrules the check, and never pairs it with the explanation of another decision. */
function explainedDecision(allowed: boolean, explanation: Explanation): ExplainedDecision {
  if (explanation.allowed !== allowed) {
    const message = 'Access has changed since the check.';
    return new Decision(allowed, { code: 'ACCESS_CHANGED', message, explanation: undefined });
  }
  if (allowed) return new Decision(allowed, { code: '', message: '', explanation });
  const unknown = { code: 'CAUSE_UNKNOWN', message: 'The node reports no cause: upgrade every node.' };
  const { code, message } = explanation.cause ?? unknown;
  return new Decision(allowed, { code, message, explanation });
}

export function shadowDecision(allowed: boolean): ExplainedDecision {
  const message = 'The previous system decides in shadow mode.';
  return new Decision(allowed, { code: 'SHADOW_MODE', message, explanation: undefined });
}
