import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import type { ResourceInputs } from "../../definitions/input/inputs.ts"
import type { TestOutcome } from "../../history/tests/play.ts"
import type { MonitorTest } from "../../model/monitor-test.ts"
import { Problem, problemText } from "../../model/problem.ts"
import type { AnyPlugin } from "../../plugin/contract/sink.ts"

/** A test as in a file, with definitions in place of the seeds. */
export interface MonitorAssertion extends Omit<MonitorTest, "monitor"> {
  readonly monitor: NonNullable<ResourceInputs["monitors"]>[number]
  /**
   * The monitor's network, of which `module` is enough. By default, that is the source whose selectors have the form of
   * the monitor's. Give it for names and currencies in messages, for `evm-mempool`, and for the kind `block`.
   */
  readonly network?: NonNullable<ResourceInputs["networks"]>[number] | { readonly module: string }
  /** The plugins to load; by default the built-in sources. */
  readonly plugins?: ReadonlyArray<AnyPlugin<unknown>>
}

/** A monitor or a program did not do what a test expects, or the test is not valid. */
export class TestFailed extends Schema.TaggedError<TestFailed>()("TestFailed", { problems: Schema.Array(Problem) }) {
  override get message() {
    return this.problems.map(problemText).join("\n")
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * Runs a test of a monitor as `blockwatcher test` does: with no node, secret or database. Rejects with `TestFailed`, or
 * returns what the monitor has sent.
 *
 * @example
 * ```ts
 * import { assertMonitor } from "blockwatcher"
 * import { evmEvent } from "blockwatcher/plugins/evm-rpc"
 *
 * const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
 *
 * await assertMonitor({
 *   monitor: evmEvent({ id: "large", network: "eth", event, predicate: "args.value > 1000" }),
 *   events: [
 *     { args: { value: 1000n }, expect: "none" },
 *     { args: { value: 1001n }, expect: "match" },
 *   ],
 * })
 * ```
 */
export const assertMonitor = async (assertion: MonitorAssertion): Promise<ReadonlyArray<TestOutcome>> =>
  (await import("./run-assertion.ts")).runAssertion(assertion)
