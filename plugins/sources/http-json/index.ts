import { Clock, Effect } from "effect"
import { Egress, type Input, SourcePlugin, type SourceRun, startOf } from "../../../core/plugin/index.ts"
import { evmAddress } from "../../shared/evm-address.ts"
import { lazyTestEvents } from "../../shared/test-events.ts"
import { Config, resolveConfig } from "./config.ts"
import { describeSelector, Selector } from "./selector.ts"
import { AnswerTimes } from "./time.ts"
import { wording } from "./wording.ts"

export * from "./monitors.ts"
/** The `config` of a network whose module is `http-json`, as a program writes it. */
export type HttpJsonConfig = Input<typeof Config.Encoded>
/** The `selector` of a monitor on a network whose module is `http-json`, as a program writes it. */
export type HttpJsonSelector = Input<typeof Selector.Encoded>

/**
 * Polls a web service that answers with JSON. It emits each answer as a sample, or else the new and changed elements of
 * a list or an object in it.
 *
 * A path in `id` that is an array of keys needs a second pair of brackets, because an array there means several paths.
 * If you change `id`, every element whose ID changes is `new` again. If `items` is an object, its keys are the default
 * IDs, and a field with the path `""` reads the value itself.
 *
 * A `list` whose items come in another order counts as changed, and so does a `string` that goes from `1.5` to `1.50`.
 * A field that you add to the selector causes no event until its value changes.
 *
 * The source follows no redirects, and reads a next page only at the origin of `url`. If a service alternates between
 * fresh and stale data, each switch is reported as a change. With `items: ""` and no `id`, the members of an
 * error object that comes with status 200 count as elements too.
 *
 * @example
 * ```ts
 * import { defineNetwork } from "blockwatcher"
 * import httpJson from "blockwatcher/plugins/http-json"
 *
 * const prices = defineNetwork({
 *   id: "prices",
 *   module: httpJson,
 *   config: { url: "https://prices.example.com/?ids=usd-coin" },
 * })
 * ```
 */
export default SourcePlugin.make({
  name: "http-json",
  config: Config,
  selector: Selector,
  sensitive: ["url", "headers.*", "body"],
  masksSecrets: true,
  address: evmAddress,
  resumable: false,
  isChain: false,
  blockTimes: true,
  describe: describeSelector,
  wording,
  testEvents: lazyTestEvents<Config, Selector>(() => import("./test-events.ts")),
  make: Effect.fn("http-json.make")(function* (config) {
    const egress = yield* Egress
    const settings = yield* resolveConfig(config)
    const times = new AnswerTimes()
    return {
      start: Effect.map(Clock.currentTimeMillis, startOf),
      run: Effect.fnUntraced(function* (run: SourceRun<Selector>) {
        // Loaded lazily, so that a server without such a network starts faster.
        const { runPolls } = yield* Effect.promise(() => import("./run.ts"))
        return yield* Effect.provideService(runPolls(settings, times, run), Egress, egress)
      }),
      blockAt: (primary: number) => Effect.sync(() => times.at(primary)),
    }
  }),
})
