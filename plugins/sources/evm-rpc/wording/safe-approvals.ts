/* Says what the hashes that a proposal approves stand for. */
import { shortHex } from "../../../../core/plugin/index.ts"
import { addressValue } from "../../../shared/worded-values.ts"
import type { Approval } from "../selectors/queue-details.ts"
import { withoutWrappers, wordSafeTransaction } from "./calls.ts"
import type { Context } from "./context.ts"
import type { WaitingEvent } from "./event.ts"
import { wordVerdict } from "./verdict.ts"

type WordedVerdict = ReturnType<typeof wordVerdict>

const MAX_SHOWN = 2

const rankOf = ({ harmful, safe, verdict }: Approval): number =>
  harmful ? 0 : safe === null ? 1 : verdict?.not_run === null ? 3 : 2

const wordApproval = ({ hash, safe, calls, verdict, harmful }: Approval, context: Context): WordedVerdict => {
  if (safe === null || verdict === null)
    return {
      effects: `would approve the hash ${shortHex(hash)}, whose content is unknown`,
      worst: "would approve an unknown hash",
      run: "No queue that is read has that hash, so find out what it stands for before you sign",
      addresses: [],
    }
  const place = addressValue("Approved for", safe, context)
  const judged = wordVerdict(verdict, context)
  const deeds = wordSafeTransaction(withoutWrappers(calls ?? []), safe, context)
  // Its queue can have a reason of its own, such as a delegate call, which only the calls show.
  const isExplained = judged.effects !== null && harmful === verdict.harmful
  return {
    ...judged,
    effects: `would approve a proposal to ${place.short} that ${isExplained ? judged.effects : deeds.text}`,
    worst: `would approve a proposal that ${(isExplained && judged.worst) || deeds.text}`,
    run: harmful ? "Signing this counts as signing that proposal" : judged.run,
    addresses: [place, ...(isExplained ? judged.addresses : deeds.addresses)],
  }
}

/** Words the verdict on a proposal together with those on the hashes that it approves, the worst first. Null without any. */
export const wordProposalVerdict = (
  { verdict, waiting }: Pick<WaitingEvent, "verdict" | "waiting">,
  context: Context,
): WordedVerdict | null => {
  const own = verdict && wordVerdict(verdict, context)
  const approvals = (waiting.details.approves ?? []).toSorted((a, b) => rankOf(a) - rankOf(b))
  if (approvals.length === 0) return own
  const shown = approvals.slice(0, MAX_SHOWN).map((approval) => wordApproval(approval, context))
  const parts = own === null ? shown : verdict!.harmful ? [own, ...shown] : [...shown, own]
  const rest = approvals.length > MAX_SHOWN ? ["approves further hashes too"] : []
  const isOwnRunWorse = own !== null && verdict!.not_run !== null && rankOf(approvals[0]!) === 3
  return {
    ...parts[0]!,
    effects: [...parts.flatMap(({ effects }) => effects ?? []), ...rest].join(". It "),
    run: isOwnRunWorse ? own.run : parts[0]!.run,
    addresses: parts.flatMap(({ addresses }) => addresses),
  }
}
