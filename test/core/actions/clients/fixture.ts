import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect } from "effect"
import { afterAll, beforeAll } from "vitest"
import type { Isolation } from "../../../../core/actions/define/database-client.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn } from "../../../support/postgres.ts"
import { wait } from "../../../support/wait.ts"
import { generatePrisma, type Ledger, LIBRARIES, type Library, TABLES } from "./libraries.ts"

/** Gives the tests of a file ledgers, each in a new database. */
export const ledgers = () => {
  const postgres = postgresServer()
  let folder: string
  beforeAll(() => generatePrisma((folder = mkdtempSync(join(tmpdir(), "blockwatcher-prisma-")))))
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  const connect = (library: Library, url: string, poolSize = 10, isolation: Isolation = "repeatable read") =>
    Effect.acquireRelease(
      wait((): Promise<Ledger> => LIBRARIES[library]({ url, poolSize, isolation, folder })),
      (ledger) => wait(ledger.close),
    )

  const open = Effect.fnUntraced(function* (library: Library, poolSize = 10, isolation: Isolation = "repeatable read") {
    const url = yield* postgres.database
    const sql = (statement: string) => wait(() => postgres.server.execute(nameIn(url), statement))
    yield* sql(TABLES)
    const balances = Effect.map(sql("select balance from accounts order by id"), (rows) =>
      rows.map((row) => row["balance"]),
    )
    return {
      ledger: yield* connect(library, url, poolSize, isolation),
      url,
      poolSize,
      isolation,
      folder,
      sql,
      balances,
    }
  })
  return { postgres, connect, open }
}

export type Ledgers = ReturnType<typeof ledgers>

/** Ends each connection that has written to the accounts in its open transaction. */
export const CUT_WRITERS = `select pg_terminate_backend(pid, 60000) from pg_locks
  where relation = 'accounts'::regclass and mode = 'RowExclusiveLock'
    and database = (select oid from pg_database where datname = current_database())`
