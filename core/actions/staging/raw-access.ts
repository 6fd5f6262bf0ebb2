/* Finds the writes and the locks among the ways to run SQL through a manager. */
import type { LockMode } from "@mikro-orm/core"
import type { Methods } from "./guard.ts"

/** Hears what the statements of a manager do. */
export interface SqlWatcher {
  /** Is called before each statement, with whether it writes, and whether it is known to only add rows. */
  readonly onStatement: (statement: { readonly writes: boolean; readonly onlyInserts?: boolean }) => void
  /** Is called with the keywords by which a statement takes a lock or raises its isolation level. */
  readonly onProtection: (keywords: string) => void
}

/** The argument of `execute`: a text, a raw fragment or a query builder. */
type Query = string | { readonly sql?: string; readonly getQuery?: () => string }

const QUOTED_OR_COMMENT = /'[^']*'|"[^"]*"|`[^`]*`|--.*|\/\*[^]*?\*\//g

/** A word that writes, at the start of a statement or of a part of `with`. `replace(…)` is a function. */
const WRITE = /(^|[;()])\s*(insert|update|delete|merge|replace|truncate|call|do)\b(?!\s*\()/i

/** An insert that neither reads a table nor updates a row that it conflicts with. */
const PLAIN_INSERT = /^\s*insert\b(?![^]*\b(select|update|delete)\b)/i

/** The keywords that protect a transaction from others. */
const PROTECTIONS = [
  /\bfor\s+(no\s+key\s+|key\s+)?(update|share)\b/i,
  /\bpg_(try_)?advisory_(xact_)?lock(_shared)?\b/i,
  /\block\b(?<=(^|;)\s*lock)/i,
  /\bisolation\s+level\s+(serializable|repeatable\s+read)\b/i,
]

/** The SQL of a query without its comments, strings and quoted names. */
const bareSql = (query: Query): string => {
  const text = typeof query === "string" ? query : (query.sql ?? query.getQuery?.() ?? String(query))
  return text.replaceAll(QUOTED_OR_COMMENT, (part) => (/^[-/]/.test(part) ? " " : " quoted "))
}

const reportProtection = (sql: string, { onProtection }: SqlWatcher): void => {
  const keywords = PROTECTIONS.map((pattern) => pattern.exec(sql)?.[0]).find(Boolean)
  if (keywords !== undefined) onProtection(keywords.replaceAll(/\s+/g, " ").toLowerCase())
}

/** Tells a watcher what a query does. What a function of the database does is not seen. */
export const inspectQuery = (query: Query, watcher: SqlWatcher): void => {
  const sql = bareSql(query)
  watcher.onStatement({ writes: WRITE.test(sql), onlyInserts: PLAIN_INSERT.test(sql) })
  reportProtection(sql, watcher)
}

/** Makes a query builder and its clones tell a watcher of their statements and of their lock mode. */
export const watchQueryBuilder = (
  builder: Methods,
  watcher: SqlWatcher,
  onLockMode: (mode?: LockMode) => void,
): Methods => {
  const { clone, execute, setLockMode } = builder
  builder["clone"] = (...args) => watchQueryBuilder(clone!.apply(builder, args), watcher, onLockMode)
  builder["setLockMode"] = (...args) => {
    onLockMode(args[0])
    return setLockMode!.apply(builder, args)
  }
  builder["execute"] = async (...args) => {
    watcher.onStatement({ writes: !/^(SELECT|COUNT)$/.test(String(builder["type"] ?? "SELECT")) })
    const result: unknown = await execute!.apply(builder, args)
    // Reading the SQL freezes the builder, to which `execute` may add a limit.
    reportProtection(bareSql(builder), watcher)
    return result
  }
  return builder
}

/** Returns a copy of a Kysely that tells a watcher of each query. */
export const watchKysely = (kysely: Methods, watcher: SqlWatcher): Methods =>
  kysely["withPlugin"]!({
    transformQuery: ({ node, queryId }: Record<string, unknown>) => {
      inspectQuery(kysely["getExecutor"]!().compileQuery(node, queryId), watcher)
      return node
    },
    transformResult: async ({ result }: Record<string, unknown>) => result,
  })

/** Tells a watcher of the SQL and the writes that go through a connection or a driver. */
export const watchConnection = (connection: Methods, watcher: SqlWatcher): Methods =>
  new Proxy(connection, {
    get: (_, name: string) => {
      const member = connection[name]
      if (typeof member !== "function" || name === "constructor") return member
      return (...args: Array<any>) => {
        if (name === "execute") {
          const [query, , , transaction] = args
          const sql = bareSql(query)
          watcher.onStatement({ writes: WRITE.test(sql) })
          if (transaction === undefined) reportProtection(sql, watcher)
        } else if (String(name).startsWith("native")) watcher.onStatement({ writes: true })
        return member.apply(connection, args)
      }
    },
  })
