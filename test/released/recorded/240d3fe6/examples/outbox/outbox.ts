/* A source that reads a PostgreSQL outbox. README.md has the table, and explains the positions. */
import { Redacted, Schema } from "effect"
import { Pool } from "pg"
import { pluginTools } from "blockwatcher/plugin"
import { EventsPlugin } from "blockwatcher/plugin/events"

const ROWS = `select tx as position, id as index, at as time, jsonb_build_array(event) as events
  from outbox where tx >= $1 order by tx, id limit $2`
const OLDEST_OPEN = "select pg_snapshot_xmin(pg_current_snapshot()) as tx"

export default EventsPlugin.make({
  name: "outbox",
  event: Schema.Struct({ order: Schema.String, topic: Schema.Literals(["paid", "refunded"]), cents: Schema.Int }),
  config: Schema.Struct({ url: Schema.RedactedFromValue(Schema.String) }),
  make: async ({ url }) => {
    // After a timeout, the pool drops the connection, and the next query opens another.
    const timeouts = { connectionTimeoutMillis: 10_000, query_timeout: 10_000 }
    const pool = new Pool({ connectionString: Redacted.value(url), ...timeouts })
    pool.on("error", () => {}) // An idle connection broke. The next query opens another.
    pluginTools().onClose(() => pool.end())
    return {
      after: async (tx, limit) => (await pool.query(ROWS, [tx + 1, limit])).rows,
      latest: async () => (await pool.query(OLDEST_OPEN)).rows[0].tx - 1,
    }
  },
})
