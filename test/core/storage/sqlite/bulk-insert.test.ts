import { describe, expect, it, onTestFinished } from "vitest"
import { connectFile } from "../../../../core/storage/sqlite/connect.ts"
import { rows } from "../../../../core/storage/sqlite/native.ts"
import { bulkInsert } from "../../../../core/storage/sqlite/queries/bulk-insert.ts"

/** Its columns take nulls, so rows that only fill a statement would be stored too. */
const openTable = async (onConflict?: string) => {
  const { native, orm } = await connectFile(":memory:", {})
  onTestFinished(() => orm.close(true))
  native.exec("CREATE TABLE things (network text, number bigint UNIQUE, note text)")
  return {
    insert: bulkInsert(native, "things", "network, number, note", onConflict)(),
    stored: () => rows(native, "SELECT * FROM things ORDER BY rowid").all(),
  }
}

describe("a bulk insert", () => {
  it("stores exactly its rows, in order, however many they are", async () => {
    const { insert, stored } = await openTable()
    const added: Array<[string, number, string | null]> = []
    for (const count of [0, 1, 7, 8, 9, 16, 12, 500, 300, 512, 513, 1_100]) {
      for (let i = 0; i < count; i++) {
        added.push([`network ${count}`, added.length, i % 3 === 0 ? null : `note ${i}`])
        insert.add(...added.at(-1)!)
      }
      insert.flush()
    }
    expect(stored()).toEqual(added)
  })

  it("lets the last of several conflicting rows count", async () => {
    const { insert, stored } = await openTable("ON CONFLICT (number) DO UPDATE SET note = excluded.note")
    for (let i = 0; i < 20; i++) insert.add("eth", i % 2, `note ${i}`)
    insert.flush()
    expect(stored()).toEqual([
      ["eth", 0, "note 18"],
      ["eth", 1, "note 19"],
    ])
  })
})
