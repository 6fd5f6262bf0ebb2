import { firstFew } from "../../../../../core/plugin/index.ts"
import { PERMIT2 } from "../../wire/approvals.ts"
import type { Holdings } from "./holdings.ts"

/** The most contracts that the predicate of `unlimited-approval` lists, which keeps it within its limit. */
export const MAX_APPROVERS = 72

/** The contracts whose logs of a wallet's approvals are believed: Permit2, its tokens that page, and the major ones. */
export const knownApprovers = ({ tokens, major }: Holdings): ReadonlyArray<string> => [
  ...new Set([...PERMIT2, ...tokens.flatMap((token) => (token.warnsOnly ? [] : token.address)), ...major]),
]

/** The blind spot of a wallet that knows more tokens than the predicate lists. */
export const approvalBlindSpots = (holdings: Holdings): ReadonlyArray<string> => {
  const unlisted = knownApprovers(holdings).slice(MAX_APPROVERS)
  const text = `An unlimited approval in somebody else's transaction, as by a permit, does not warn beyond the first ${MAX_APPROVERS} contracts. For these tokens it is only info: ${firstFew(unlisted, 5)}.`
  return unlisted.length > 0 ? [text] : []
}
