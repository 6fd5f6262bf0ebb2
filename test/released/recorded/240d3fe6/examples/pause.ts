import { defineEntity, p } from "@mikro-orm/core"
import { Action, EventStore, EventType, Provider, Schema } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"

const { TOKEN = "", RELAYER_URL = "", RELAYER_TOKEN = "", RELAYER_WALLET = "" } = process.env
const events = ["event Transfer(address indexed from, address indexed to, uint value)", "event Unpaused(address)"]
const predicate = "name == 'Unpaused' || args.value > units('1000000', 6)"
const place = () => p.bigint("number")
// The places in the chain of the last alarm, of the last unpause, and of the unpause that the last request followed.
// Places only rise, so if a reorg moves an unpause to an earlier block, only alarms after its first place count.
const places = { alarm: place(), unpause: place(), answered: place(), version: p.integer().version() }
const Breaker = defineEntity({ name: "Breaker", properties: { id: p.text().primary(), ...places } })
const Tripped = EventType.make({ name: "tripped", version: 1, schema: Schema.Null })
const trip = Action.whileStanding({
  on: evmEvent({ id: "breaker", network: "mainnet", address: TOKEN, event: events, predicate }),
  apply: async ({ em, emit, event: { payload } }) => {
    const id = payload.address
    const row = (await em.findOne(Breaker, id)) ?? em.create(Breaker, { id, alarm: 0, unpause: 0, answered: -1 })
    const kind = payload.name === "Unpaused" ? "unpause" : "alarm"
    row[kind] = Math.max(row[kind], payload.block.number * 1e6 + payload.log.index)
    if (row.alarm < row.unpause || row.answered === row.unpause) return
    row.answered = row.unpause
    await emit(Tripped, null)
  },
  revert: () => {}, // Only people unpause.
})
const write = Provider.post({
  name: "relayer.write",
  url: `${RELAYER_URL}/contract/1/${TOKEN}/write`,
  headers: { authorization: `Bearer ${RELAYER_TOKEN}`, "x-backend-wallet-address": RELAYER_WALLET },
  keyHeader: "x-idempotency-key",
  repeat: "keyed",
  keyLastsMs: 86_400_000,
  rejectsRepeats: false,
})
const PAUSE = { functionName: "function pause()", args: [] }
const pause = Action.make({ name: "pause", on: Tripped, calls: { write }, run: ({ calls }) => calls.write(PAUSE) })

export const actions = [trip, pause]
export const eventStore = EventStore.layerRuntime({ entities: [Breaker], prepare: (orm) => orm.schema.update() })
