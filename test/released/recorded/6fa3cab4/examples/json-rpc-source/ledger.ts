import { Effect, Schema, Stream } from "effect"
import { endOf, type InterestSet, isAfter, nextOf, SourcePlugin } from "blockwatcher/plugin"
import * as Rpc from "blockwatcher/plugin/json-rpc"

/* A source for a made-up JSON-RPC chain whose blocks are final. */

const getChain = { method: "getChain", params: [] }
const heightAt = (client: Rpc.RpcClient) => client.get(Schema.Int, { method: "getHeight", params: [] })
const Block = Schema.Struct({ height: Schema.Int, hash: Schema.String })

export default SourcePlugin.make({
  name: "ledger",
  config: Schema.Struct({
    chain: Schema.String,
    ...Rpc.nodeFields,
    start: Rpc.startField(/^\w+$/),
    poll_interval_ms: Rpc.pollIntervalField(1000),
  }).check(Rpc.hasNodeUrl),
  sensitive: Rpc.NODE_SECRETS,
  fixed: ["chain"],
  eventTime: false,
  selector: Schema.Struct({ kind: Schema.Literal("block") }),
  describe: () => ({ fields: { kind: "record", fields: { hash: { kind: "string" } } }, identity: ["hash"] }),
  make: Effect.fnUntraced(function* (config) {
    const nodes = yield* Rpc.connectNodes(
      config,
      { trivialCall: getChain, classify: ({ code }) => (code === -8 ? { kind: "missing" } : null) },
      {
        id: config.chain,
        identify: (client) => client.get(Schema.String, getChain),
        head: heightAt,
      },
    )
    const latest = nodes.use(({ client }) => heightAt(client))
    const hashAt = (height: number) =>
      nodes.use(
        Effect.fnUntraced(function* ({ client }) {
          const block = yield* client.get(Block, { method: "getBlock", params: [height] })
          return block.height === height ? block.hash : yield* client.failure("malformed", "it sent another block")
        }),
      )
    const read = (primary: number, { interests, version }: InterestSet<unknown>) =>
      Effect.map(hashAt(primary), (hash) => {
        const event = { cursor: { primary, secondary: 0 }, index: 0, time: null, fields: () => ({ hash }) }
        const events = interests.map(({ id }) => ({ ...event, interests: [id] }))
        return { events, upTo: endOf(primary), resume: [], interests: version }
      })
    return {
      start: Rpc.findStart(nodes, config.start, { earliest: Effect.succeed(0), latest, hashAt }),
      configuredStart: Rpc.configuredStart(config),
      spareRequests: Rpc.spareRequestsOf(nodes),
      scan: ({ from, to, interests }) =>
        Stream.mapEffect(Stream.range(from, to), (height) => Rpc.retryBriefly(read(height, interests))),
      run: (run) => {
        let next = nextOf(run.resume.cursor)
        const step = Effect.gen(function* () {
          const last = yield* latest
          yield* run.head(endOf(last))
          if (next > last) return "idle"
          const batch = yield* read(next, yield* run.interests)
          // A run can resume in the middle of a block.
          yield* run.emit({ ...batch, events: batch.events.filter(({ cursor }) => isAfter(cursor, run.resume.cursor)) })
          next++
          return "more"
        })
        return Rpc.pollNodes(nodes, run, config.poll_interval_ms, step)
      },
    }
  }),
})
