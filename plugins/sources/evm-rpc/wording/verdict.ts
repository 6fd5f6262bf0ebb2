import type { Value } from "../../../shared/worded-values.ts"
import type { Verdict } from "../selectors/verdict.ts"
import type { Context } from "./context.ts"

/**
 * Words the `verdict` of a waiting call's event, as sentences without their last full stop, with the whole addresses in
 * them. They follow the sentence that says what the decoded calls do.
 */
export const wordVerdict = (
  verdict: Verdict,
  _context: Context,
): { readonly sentences: ReadonlyArray<string>; readonly addresses: ReadonlyArray<Value> } => ({
  sentences: verdict.not_run === null ? [] : [`It was not run ahead of time: ${verdict.not_run}`],
  addresses: [],
})
