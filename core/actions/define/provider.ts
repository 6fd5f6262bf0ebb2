import { operation } from "../provider/operation.ts"
import { post } from "../provider/post.ts"

export { NothingDone, ProviderFailed, ProviderRefused } from "../provider/error.ts"
export type { CallOptions, Operation, Repeat } from "../provider/operation.ts"

/**
 * Defines the calls that actions make to outside services, such as a bank or a mail server. An action lists them in
 * `calls`. The runtime records each call's outcome, so that a rerun of the action does not repeat a finished call.
 *
 * A rerun starts the action from the top, and gets the recorded results and errors. It must make the same calls in the
 * same order, but may skip one that has failed or is `safe`. If the last call had no effect, it may make another in its
 * place. A recorded error may no longer be an instance of its class, so recognize your own errors by their tag.
 *
 * If the outcome of a `keyed` call is unknown, an action that catches the error can continue only by repeating that
 * call. The outcome stays unknown even if the repeat fails with `NothingDone`. After a `safe` call, the action may catch
 * any error and continue.
 *
 * A run's calls go out one at a time. Put an optional call, such as a notification, in its own action, so that an
 * outage there does not delay your writes.
 */
export const Provider = {
  /**
   * Defines a call to an outside service, for the `calls` of an action. `repeat` says whether the call may be sent
   * again when its outcome is unknown, as after a crash. Throws `DefinitionInvalid` with all problems.
   *
   * @example
   * ```ts
   * import { Provider, Schema } from "blockwatcher"
   *
   * declare const mailer: { sendReceipt(address: string): Promise<string> }
   *
   * const sendReceipt = Provider.operation({
   *   name: "mail.receipt",
   *   input: Schema.String,
   *   output: Schema.String,
   *   repeat: "never",
   *   refusal: Schema.Never,
   *   call: (address) => mailer.sendReceipt(address),
   * })
   * ```
   */
  operation,
  /**
   * Defines an operation that posts its input as JSON to a URL, for the `calls` of an action. Throws
   * `DefinitionInvalid` with all problems.
   *
   * @example
   * ```ts
   * import { Provider, Schema } from "blockwatcher"
   *
   * const payOut = Provider.post({
   *   name: "bank.payout",
   *   url: "https://bank.example.com/payouts",
   *   input: Schema.Struct({ account: Schema.String, cents: Schema.Int }),
   *   // For a day, this bank answers a repeated idempotency key with its first answer.
   *   repeat: "keyed",
   *   keyLastsMs: 86_400_000,
   *   rejectsRepeats: false,
   * })
   * ```
   */
  post,
}
