/* Finds the writes and the locks among the ways to run SQL through a manager. */
import type { Methods } from "./guard.ts"

/** What a statement does, as far as its text shows. */
export interface Statement {
  readonly writes: boolean
  /** Whether it is known to only add rows. */
  readonly onlyInserts?: boolean
  readonly locks?: boolean
}

/** Is called before each statement of a manager. */
export type SqlWatcher = (statement: Statement) => void

/** The argument of `execute`: a text, a raw fragment or a query builder. */
export type Query = string | { readonly sql?: string; readonly getQuery?: () => string }

const QUOTED_OR_COMMENT = /'[^']*'|"[^"]*"|`[^`]*`|--.*|\/\*[^]*?\*\//g

/** A word that writes, at the start of a statement or of a part of `with`. `replace(…)` is a function. */
const WRITE = /(^|[;()])\s*(insert|update|delete|merge|replace|truncate|call|do)\b(?!\s*\()/i

/** An insert that neither reads a table nor updates a row that it conflicts with. */
const PLAIN_INSERT = /^\s*insert\b(?![^]*\b(select|update|delete)\b)/i

/** The lock of a row, an advisory lock, or the lock of a table. */
const LOCK = /\bfor\s+(no\s+key\s+|key\s+)?(update|share)\b|\bpg_(try_)?advisory_(xact_)?lock|(^|;)\s*lock\b/i

/** The SQL of a query without its comments, strings and quoted names. */
const bareSql = (query: Query): string => {
  const text = typeof query === "string" ? query : (query.sql ?? query.getQuery?.() ?? String(query))
  return text.replaceAll(QUOTED_OR_COMMENT, (part) => (/^[-/]/.test(part) ? " " : " quoted "))
}

/** Finds out what a query does. What a function of the database does is not seen. */
export const inspectQuery = (query: Query): Statement => {
  const sql = bareSql(query)
  return { writes: WRITE.test(sql), onlyInserts: PLAIN_INSERT.test(sql), locks: LOCK.test(sql) }
}

/** Makes a query builder and its clones tell a watcher of their statements. */
export const watchQueryBuilder = (builder: Methods, watcher: SqlWatcher): Methods => {
  const { clone, execute } = builder
  builder["clone"] = (...args) => watchQueryBuilder(clone!.apply(builder, args), watcher)
  builder["execute"] = async (...args) => {
    watcher({ writes: !/^(SELECT|COUNT)$/.test(String(builder["type"] ?? "SELECT")) })
    return execute!.apply(builder, args)
  }
  return builder
}

/** Returns a copy of a Kysely that tells a watcher of each query. */
export const watchKysely = (kysely: Methods, watcher: SqlWatcher): Methods =>
  kysely["withPlugin"]!({
    transformQuery: ({ node, queryId }: Record<string, unknown>) => {
      watcher(inspectQuery(kysely["getExecutor"]!().compileQuery(node, queryId)))
      return node
    },
    transformResult: async ({ result }: Record<string, unknown>) => result,
  })
