import { operation } from "../provider/operation.ts"
import { post } from "../provider/post.ts"

export { NothingDone, ProviderFailed, ProviderRefused } from "../provider/error.ts"
export type { CallOptions, Operation, Repeat } from "../provider/operation.ts"

export const Provider = {
  /**
   * Defines an operation. Throws `DefinitionInvalid` with all problems.
   *
   * @example
   * const sendReceipt = Provider.operation({
   *   name: "mail.receipt",
   *   input: Schema.String,
   *   output: Schema.String,
   *   repeat: "never",
   *   call: (address) => mailer.sendReceipt(address),
   * })
   */
  operation,
  /**
   * Defines an operation that posts its input as JSON. Throws `DefinitionInvalid` with all problems.
   *
   * @example
   * // For a day, this bank answers a repeated idempotency key with its first answer.
   * const payOut = Provider.post({ name: "bank.payout", url: BANK_URL, keyLastsMs: 86_400_000, rejectsRepeats: false })
   */
  post,
}
