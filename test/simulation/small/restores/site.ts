/* Where the service runs: its databases and its processes. This one is SQLite, in the deterministic world. */
import { copyFileSync, existsSync, rmSync } from "node:fs"
import { Effect } from "effect"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import type { Database } from "../../../../core/storage/backup/database.ts"
import { temporaryDatabase } from "../../database.ts"
import { Instance } from "../instance.ts"
import { Books, insert, TABLES } from "./books.ts"
import { commandOf, type Name } from "./commands.ts"
import { type Options, programLayer } from "./program.ts"

export interface Process {
  /** Runs a command. The result is null if it fails, or if the process dies. */
  readonly ask: (name: Name, args: ReadonlyArray<unknown>) => Promise<{ readonly value: unknown } | null>
  /** Ends it as SIGTERM does. */
  readonly stop: () => Promise<unknown>
  /** Ends it as SIGKILL does. */
  readonly kill: () => Promise<unknown>
}

/** Replaces a database with its earlier state. No process may be running. */
export type PutBack = () => Promise<void>

export interface Site {
  /** The URL or path of the runtime's database. The books may be in the same one. */
  readonly runtime: string
  readonly books: Books
  /** The runtime's tables, for `backup` and `restore`. */
  readonly maintenance: Database
  /** The folder for backups and exports. */
  readonly folder: string
  /** How many processes the service has. */
  readonly size: number
  readonly launch: (options: Options) => Promise<Process>
  /** Copies the runtime's tables, or the whole database that has the books, while the service runs. */
  readonly copy: (part: "runtime" | "books") => Promise<PutBack>
  /** Deletes the runtime's tables, and leaves the books as they are. */
  readonly loseRuntime: () => Promise<void>
  /** Deletes an SQLite file whose backups include the books. */
  readonly loseBoth?: () => Promise<void>
  /** Starts a replica, which may stop receiving commits. Returns the function that promotes it. */
  readonly replicate?: (losesCommits: boolean) => Promise<() => Promise<void>>
}

const remove = async (path: string) => {
  for (const suffix of ["", "-wal", "-shm"]) rmSync(path + suffix, { force: true })
}

/** No process runs meanwhile, so this is a snapshot of the disk. */
const copyFiles = (from: string, to: string) => {
  for (const suffix of ["", "-wal"]) if (existsSync(from + suffix)) copyFileSync(from + suffix, to + suffix)
}

export const sqliteSite = Effect.fnUntraced(function* (
  hasOwnStore: boolean,
  plugin: SourcePlugin,
  log: (text: string) => void,
) {
  const { path, maintenance, folder } = yield* temporaryDatabase(undefined)
  const runtime = path!
  const books = new Books(hasOwnStore ? `${runtime}.books` : runtime)
  let copies = 0

  const keepingBooks = async (change: () => Promise<void>) => {
    if (hasOwnStore) return change()
    const tables = Object.entries(await books.read())
    await change()
    await books.execute([
      ...tables.map(([table]) => `drop table if exists ${table}`),
      ...TABLES,
      ...tables.flatMap(([table, rows]) => rows.map((row) => insert(table, ...Object.values(row)))),
    ])
  }

  return {
    runtime,
    books,
    maintenance,
    folder,
    size: 1,
    launch: async (options) => {
      const instance = new Instance({ log }, (pid) => programLayer(options, plugin, (text) => log(`[${pid}] ${text}`)))
      return {
        ask: (name, args) => instance.ask(Effect.map(commandOf(name, args), (value) => ({ value }))),
        stop: () => instance.stop(),
        kill: async () => instance.process.kill(),
      }
    },
    copy: async (part) => {
      const [original, copy] = [part === "books" ? books.place : runtime, `${folder}/copy-${++copies}`]
      copyFiles(original, copy)
      const putBack = () => remove(original).then(() => copyFiles(copy, original))
      return part === "books" ? putBack : () => keepingBooks(putBack)
    },
    loseRuntime: () => keepingBooks(() => remove(runtime)),
    ...(!hasOwnStore && { loseBoth: () => remove(runtime) }),
  } satisfies Site
})
