import { Effect, Layer } from "effect"
import { DatabaseSync } from "node:sqlite"
import { layerSqlite } from "../../core/storage/sqlite/layer.ts"

export const NETWORK = "history"

/** An ERC-20 transfer as evm-rpc reports it. */
const EVENT = JSON.stringify({
  address: `0x${"a".repeat(40)}`,
  args: { from: `0x${"b".repeat(40)}`, to: `0x${"c".repeat(40)}`, value: "1000000000000000000" },
  block: { hash: `0x${"d".repeat(64)}`, number: 20_000_000, timestamp: 1_700_000_000 },
  kind: "event",
  log: { index: 7 },
  name: "Transfer",
  signature: "Transfer(address,address,uint256)",
  transaction: { hash: `0x${"e".repeat(64)}`, index: 3 },
})

/** Creates a database whose feed holds `items` matches of the monitor `all`. A match's id is its position, in decimal. */
export const fillFeed = Effect.fnUntraced(function* (path: string, items: number) {
  yield* Effect.scoped(Layer.build(layerSqlite({ path })))
  const database = new DatabaseSync(path)
  database.exec(`
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${items})
    INSERT INTO matches (pk, id, life, network, monitor, revision, primary_pos, secondary_pos, position, late, ended, payload)
    SELECT n - ${items} - 1, printf('%064d', n), 1, '${NETWORK}', 'all', 'r', n, 0, n, 0, 0,
      printf('{"event":%s,"id":"%064d","monitor":"all","network":"${NETWORK}"}', '${EVENT}', n) FROM numbers;
    INSERT INTO pipelines (network, epoch, feed_position) VALUES ('${NETWORK}', 1, ${items})`)
  database.close()
})
