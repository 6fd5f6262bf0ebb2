/* Tells the writes from the reads among the ways to run SQL through a manager. */
import type { Methods } from "./guard.ts"

/** Is called before each statement, with whether it writes. */
export type OnStatement = (statement: { readonly writes: boolean }) => void

const QUOTED_OR_COMMENT = /'[^']*'|"[^"]*"|`[^`]*`|--.*|\/\*[^]*?\*\//g

/** A word that writes, at the start of a statement or of a part of `with`. `replace(…)` is a function. */
const WRITE = /(^|[;()])\s*(insert|update|delete|merge|replace|truncate|call|do)\b(?!\s*\()/i

/** Whether the argument of `execute` writes: a text, a raw fragment or a query builder. What a function does is not seen. */
export const isWrite = (query: string | { readonly sql?: string; readonly getQuery?: () => string }): boolean => {
  const text = typeof query === "string" ? query : (query.sql ?? query.getQuery?.() ?? String(query))
  return WRITE.test(text.replaceAll(QUOTED_OR_COMMENT, (part) => (/^[-/]/.test(part) ? " " : " quoted ")))
}

/** Makes a query builder and its clones call `onStatement` before they run. */
export const watchQueryBuilder = (builder: Methods, onStatement: OnStatement): Methods => {
  const { clone, execute } = builder
  builder["clone"] = (...args) => watchQueryBuilder(clone!.apply(builder, args), onStatement)
  builder["execute"] = async (...args) => {
    onStatement({ writes: !/^(SELECT|COUNT)$/.test(String(builder["type"] ?? "SELECT")) })
    return execute!.apply(builder, args)
  }
  return builder
}

/** Returns a copy of a Kysely that calls `onStatement` before each query. */
export const watchKysely = (kysely: Methods, onStatement: OnStatement): Methods =>
  kysely["withPlugin"]!({
    transformQuery: ({ node, queryId }: Record<string, unknown>) => {
      onStatement({ writes: isWrite(kysely["getExecutor"]!().compileQuery(node, queryId)) })
      return node
    },
    transformResult: async ({ result }: Record<string, unknown>) => result,
  })

/** Calls `onWrite` before a write through a connection or a driver. */
export const watchConnection = (connection: Methods, onWrite: () => void): Methods =>
  new Proxy(connection, {
    get: (_, name: string) => {
      const member = connection[name]
      if (typeof member !== "function" || name === "constructor") return member
      return (...args: Array<any>) => {
        if (name === "execute" ? isWrite(args[0]) : String(name).startsWith("native")) onWrite()
        return member.apply(connection, args)
      }
    },
  })
