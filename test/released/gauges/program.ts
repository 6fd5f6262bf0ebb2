/*
 * A program of 0.11.0 with two sources made by `EventsPlugin`, which prints each delivery.
 * It imports no other file, because tests copy it into a release.
 */
import { readFileSync } from "node:fs"
import { Blockwatcher, layerSqlite, Schema } from "blockwatcher"
import { EventsPlugin } from "blockwatcher/plugin/events"
import { GraphqlServer } from "blockwatcher/server"

/** The pages of each stream, oldest first. */
export type Streams = Readonly<Record<"gauges" | "forecasts", ReadonlyArray<StoredPage>>>

export interface StoredPage {
  readonly position: number
  readonly time: string
  readonly events: ReadonlyArray<{ readonly station: string; readonly cm: number }>
  readonly hash?: string
}

/** What the variable `SETTINGS` holds as JSON. */
export interface Settings {
  readonly database: string
  /** A file that holds `Streams` as JSON. */
  readonly streamsFile: string
  /** With `integers`, a reading such as 2.5 cm does not fit the Schema, and is skipped. */
  readonly schema: "integers" | "fractions"
  /** Moves the clock to a fixed date, so that recorded rows never outlive their retention. */
  readonly clockOffsetMs: number
}

const settings: Settings = JSON.parse(process.env["SETTINGS"]!)

const realNow = Date.now
Date.now = () => realNow() + settings.clockOffsetMs

const Reading = Schema.Struct({
  station: Schema.String,
  cm: settings.schema === "integers" ? Schema.Int : Schema.Number,
})

const readerOf = (stream: keyof Streams) => ({
  after: async (position: number) => {
    const streams: Streams = JSON.parse(readFileSync(settings.streamsFile, "utf8"))
    return streams[stream].filter((page) => page.position > position)
  },
})

const gauges = EventsPlugin.make({ name: "gauges", event: Reading, make: async () => readerOf("gauges") })

const forecasts = EventsPlugin.make({
  name: "forecasts",
  event: Reading,
  corrections: 5,
  make: async () => readerOf("forecasts"),
})

const config = { start: "earliest", poll_interval_ms: 100 }
const runtime = await Blockwatcher.start({
  storage: layerSqlite({ path: settings.database }),
  plugins: [gauges, forecasts],
  resources: {
    networks: [
      { id: "gauges", module: "gauges", config },
      { id: "forecasts", module: "forecasts", config },
    ],
    monitors: [
      gauges.monitor({ id: "koeln", network: "gauges", selector: { station: "koeln" }, sinks: ["printer"] }),
      gauges.monitor({ id: "bonn", network: "gauges", selector: { station: "bonn" }, sinks: ["printer"] }),
      forecasts.monitor({ id: "expected", network: "forecasts", sinks: ["printer"] }),
    ],
    sinks: [{ id: "printer", deliver: async (item) => console.log(`delivered ${JSON.stringify(item)}`) }],
  },
})

const { url } = await GraphqlServer.start(runtime, { host: "127.0.0.1", port: 0, token: null })
process.once("SIGTERM", () => runtime.stop().then(() => process.exit()))
console.log(`serving ${url}`)
