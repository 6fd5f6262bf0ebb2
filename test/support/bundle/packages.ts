import { createHash } from "node:crypto"
import { existsSync, globSync } from "node:fs"
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises"
import { isBuiltin } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { build, type Rolldown } from "vite"
import { FOLDER } from "./bundled.ts"

const root = join(import.meta.dirname, "../../..")

/** Not bundled: native and single-file packages, CommonJS that bundling breaks, missing and optional packages, and the program. */
const LEFT_OUT = [
  "blockwatcher",
  "better-sqlite3",
  "minijinja-js",
  "@graphql-yoga/render-graphiql",
  "jsonc-parser",
  "pg",
  "pg-connection-string",
  "pg-cursor",
  "@mikro-orm/seeder",
  "@mikro-orm/entity-generator",
  "@mikro-orm/migrations-mongodb",
  "@foundry-rs/anvil",
  "vitest",
  "@nats-io/",
  "@platformatic/kafka",
  "amqplib",
]

/** Only tests and their SMTP server import these. They must share the program's copies of Effect, viem and nodemailer. */
const FOR_TESTS = ["viem/accounts", "@effect/vitest", "effect/testing", "effect/Schema", "nodemailer/lib/shared"]

/** Everything that the program and its examples import of packages, such as `effect/cli`. */
const importedByProgram = async (): Promise<ReadonlyArray<string>> => {
  const files = globSync("{core,plugins,server,examples}/**/*.ts", {
    cwd: root,
    exclude: ["server/console/{app/**,vite.config.ts}"],
  })
  const sources = await Promise.all(files.map((file) => readFile(join(root, file), "utf8")))
  const imported = sources.flatMap((source) => [
    ...source.matchAll(/^(?:import|export)\s+(?!type\b)(?:[^"';]*?\sfrom\s+)?"([^".][^"]*)"/gm),
    ...source.matchAll(/\bimport\("([^".][^"]*)"\)/g),
  ])
  const names = new Set([...imported.map(([, name]) => name!), ...FOR_TESTS])
  return [...names].filter((name) => !isBuiltin(name) && !LEFT_OUT.some((left) => name.startsWith(left))).toSorted()
}

/** Redirects all imports of bundled packages to the bundle. */
const register = (entries: Readonly<Record<string, string>>): string => `
import { readFileSync } from "node:fs"
import { flushCompileCache, registerHooks } from "node:module"
const entries = new Map(Object.entries(${JSON.stringify(entries)}).map(([name, file]) => [name, new URL(file, import.meta.url).href]))
const inside = readFileSync(new URL("inside.txt", import.meta.url), "latin1")
const root = new URL("../../../../", import.meta.url).href
const bundles = new URL("../", import.meta.url).href
// Node writes its compile cache on exit, which a killed server never reaches.
setInterval(flushCompileCache, 1000).unref()
registerHooks({
  resolve(specifier, context, next) {
    // The plugins of Fastify require their own CommonJS copy of ws, and the loader's test installs its own Effect for @sdk.
    const hasOwnCopy = ["/@fastify/", "/@sdk/"].some((scope) => context.parentURL?.includes(scope))
    const url = hasOwnCopy ? undefined : entries.get(specifier)
    if (url !== undefined) return { url, format: "module", shortCircuit: true }
    // The sources and bundles name their files exactly, and Node's lookup of them takes a sixth of a start.
    if (specifier.startsWith(".") && specifier.endsWith(".ts") && context.parentURL?.startsWith(root))
      return { url: new URL(specifier, context.parentURL).href, format: "module-typescript", shortCircuit: true }
    if (specifier.startsWith(".") && context.parentURL?.startsWith(bundles))
      return { url: new URL(specifier, context.parentURL).href, format: "module", shortCircuit: true }
    const found = next(specifier, context)
    // A second copy would have a state of its own.
    if (found.url.includes("/node_modules/") && inside.includes(found.url + "\\n")) throw new Error(specifier + " is in the bundle, but the program does not import it")
    return found
  },
})
`

const bundle = async (names: ReadonlyArray<string>, folder: string): Promise<void> => {
  const exported = new Map<string, string>()
  for (const name of names) {
    const found = Object.keys((await import(name)) as object).filter((key) => key !== "module.exports")
    exported.set(name, `export { ${found.join(", ")} } from ${JSON.stringify(name)}`)
  }
  const entryOf = (name: string) => `entry-${names.indexOf(name)}`
  const { output } = (await build({
    root,
    configFile: false,
    logLevel: "silent",
    // Resolve like Node, which ignores "module".
    resolve: { mainFields: ["main"], extensions: [".js", ".json", ".cjs", ".mjs"] },
    ssr: { noExternal: true, external: LEFT_OUT, resolve: { mainFields: ["main"], conditions: ["node", "import"] } },
    plugins: [
      {
        name: "entries",
        enforce: "pre",
        resolveId: (id, from) => {
          if (from === undefined) return id.startsWith("entry-") ? join(root, id) : null
          // Effect has `export * from "undici"`, which finds no names in bundled CommonJS.
          return id === "undici" && from.includes("/node_modules/") ? join(root, entryOf(id)) : null
        },
        load: (id) =>
          id.startsWith(join(root, "entry-")) ? exported.get(names[Number(id.split("-").at(-1))]!)! : null,
      },
    ],
    build: {
      ssr: true,
      outDir: folder,
      emptyOutDir: true,
      minify: false,
      target: "node26",
      rolldownOptions: {
        input: Object.fromEntries(names.map((name) => [entryOf(name), entryOf(name)])),
        output: { keepNames: true, comments: false },
      },
    },
  })) as Rolldown.RolldownOutput
  const files = output.flatMap((chunk) => (chunk.type === "chunk" ? chunk.moduleIds : []))
  const entries = Object.fromEntries(names.map((name) => [name, `./${entryOf(name)}.js`]))
  const inside = files.map((file) => `${pathToFileURL(file).href}\n`)
  await writeFile(join(folder, "package.json"), `{ "type": "module" }`)
  await writeFile(join(folder, "register.js"), register(entries))
  await writeFile(join(folder, "inside.txt"), inside.join(""))
}

/**
 * Bundles the program's dependencies, so that it starts much faster. Returns the module that redirects imports to the
 * bundle. An existing bundle of the same packages is reused.
 */
export const bundlePackages = async (): Promise<string> => {
  const names = await importedByProgram()
  const made = createHash("sha256").update(`${process.version} ${names.join(" ")} `)
  for (const file of [join(root, "package-lock.json"), import.meta.filename]) made.update(await readFile(file))
  const folder = join(FOLDER, made.digest("hex").slice(0, 16))
  const module = join(folder, "register.js")
  if (existsSync(module)) return module
  const unfinished = `${folder}.${process.pid}`
  await mkdir(FOLDER, { recursive: true })
  await bundle(names, unfinished)
  // Another run may have made the same meanwhile.
  await rename(unfinished, folder).catch(() => rm(unfinished, { recursive: true }))
  return module
}
