/* Asks the TypeScript compiler what an editor knows about the package, in a project that imports it as a user's does. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, relative } from "node:path"
import { getTextOfJSDocComment, isJSDoc, type Node } from "typescript/ast"
import { API, type Project, type Symbol, SymbolFlags } from "typescript/sync"

const root = join(import.meta.dirname, "../..")

const entryPointsOf = (checkout: string): ReadonlyMap<string, string> => {
  const manifest: typeof import("../../package.json") = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"))
  return new Map([
    ...Object.entries(manifest.exports).flatMap(([path, target]) =>
      typeof target === "string"
        ? []
        : [[`blockwatcher${path.slice(1)}`, join(checkout, target["blockwatcher-source"])] as const],
    ),
    ["blockwatcher-client", join(checkout, "client/index.ts")],
  ])
}

/** The source file of each specifier that a program can import. */
export const ENTRY_POINTS = entryPointsOf(root)

/** What an editor shows when the pointer rests on a name. */
export interface Hover {
  readonly text: string
  /** Whether this package declares it, and does not only export it again, as it does with Effect's `Schema`. */
  readonly isOwn: boolean
  /** The names of its tags, such as `deprecated` or `example`. */
  readonly tags: ReadonlyArray<string>
}

/** The text of an `@example` tag. */
export interface Example {
  /** The file and line, as in `core/index.ts:6`. */
  readonly place: string
  readonly text: string
}

const isOwnFile = (file: string): boolean => !relative(root, file).includes("node_modules")

/** Close it after use, because it runs the compiler in another process. */
export class Editor {
  readonly entryPoints: ReadonlyMap<string, string>
  private readonly folder = realpathSync(mkdtempSync(join(tmpdir(), "blockwatcher-editor-")))
  private readonly api = new API({ cwd: this.folder })
  private readonly library: Project
  private programs = 0

  constructor(checkout = root) {
    this.entryPoints = entryPointsOf(checkout)
    symlinkSync(join(root, "node_modules"), join(this.folder, "node_modules"))
    writeFileSync(join(this.folder, "package.json"), JSON.stringify({ type: "module" }))
    this.library = this.openProject("library.json", [...this.entryPoints.values()])
  }

  /** The names that an entry point exports. */
  exportsOf(entry: string): Array<string> {
    return this.library.checker.getExportsOfModule(this.moduleOf(entry)).map(({ name }) => name)
  }

  /** The members that this package declares for an export: those of its value, of its type, and of its service. */
  membersOf(entry: string, name: string): Array<string> {
    const { checker } = this.library
    const exported = checker.getExportsOfModule(this.moduleOf(entry)).find((one) => one.name === name)!
    const symbol = this.aliasChainOf(exported).at(-1)!
    const value = symbol.flags & SymbolFlags.Value ? checker.getTypeOfSymbol(symbol) : undefined
    const service = value && checker.getPropertyOfType(value, "Service")
    const types = [
      value,
      service && checker.getTypeOfSymbol(service),
      symbol.flags & SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : undefined,
    ]
    return types
      .flatMap((type) => (type === undefined ? [] : checker.getPropertiesOfType(type)))
      .filter(({ declarations }) => declarations.some(({ path }) => isOwnFile(path)))
      .map((member) => member.name)
  }

  /** The hover of an export such as `layerSqlite`, or of one of its members such as `Action.make`. */
  hover(entry: string, path: string): Hover {
    const { checker } = this.library
    const [name, ...members] = path.split(".")
    let symbol = checker.getExportsOfModule(this.moduleOf(entry)).find((exported) => exported.name === name)
    for (const member of members) {
      const type = symbol && checker.getTypeOfSymbol(symbol)
      symbol = type && checker.getPropertyOfType(type, member)
    }
    if (symbol === undefined) throw new Error(`${entry} does not export ${path}`)

    const chain = this.aliasChainOf(symbol)
    const declared = chain.at(-1)!
    return {
      text: checker.getDocumentationCommentOfSymbol(declared),
      isOwn: declared.declarations.some(({ path }) => isOwnFile(path)),
      tags: chain.flatMap((link) => checker.getJsDocTagsOfSymbol(link).map((tag) => tag.name)),
    }
  }

  /** The examples in the doc comments of all of the package's files that the entry points reach. */
  examples(): Array<Example> {
    const { program } = this.library
    const ownFiles = program.getSourceFileNames().filter(isOwnFile)
    // Fetching a syntax tree is slow, and few files have examples.
    const candidates = ownFiles.filter((file) => readFileSync(file, "utf8").includes("@example"))
    return candidates.flatMap((file) => examplesIn(program.getSourceFile(file)!))
  }

  /** Compiles these files together, and returns the errors and the uses of deprecated names in each of them. */
  problemsIn(files: ReadonlyMap<string, string>): Array<string> {
    for (const [name, code] of files) writeFileSync(join(this.folder, name), code)
    const { program } = this.openProject(`program-${++this.programs}.json`, [...files.keys()])
    return [...files].flatMap(([name, code]) => {
      const file = join(this.folder, name)
      const problems = [
        ...program.getSyntacticDiagnostics(file),
        ...program.getSemanticDiagnostics(file),
        ...program.getSuggestionDiagnostics(file).filter(({ reportsDeprecated }) => reportsDeprecated),
      ]
      return problems.map(({ pos, end, text }) => `${name}, at \`${code.slice(pos, end)}\`: ${text}`)
    })
  }

  close(): void {
    this.api.close()
    rmSync(this.folder, { recursive: true })
  }

  private openProject(name: string, files: ReadonlyArray<string>): Project {
    const config = join(this.folder, name)
    const paths = Object.fromEntries([...this.entryPoints].map(([entry, file]) => [entry, [file]]))
    const compilerOptions = { paths, noUnusedLocals: false }
    writeFileSync(config, JSON.stringify({ extends: join(root, "tsconfig.json"), compilerOptions, include: [], files }))
    return this.api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config)!
  }

  private moduleOf(entry: string): Symbol {
    const { checker, program } = this.library
    return checker.getSymbolAtLocation(program.getSourceFile(this.entryPoints.get(entry)!)!)!
  }

  /** A symbol, each export through which it passes, and at last its declaration. Any of them can be deprecated. */
  private aliasChainOf(symbol: Symbol): Array<Symbol> {
    const isAlias = (symbol.flags & SymbolFlags.Alias) !== 0
    const target = isAlias ? this.library.checker.getImmediateAliasedSymbol(symbol) : undefined
    return target === undefined ? [symbol] : [symbol, ...this.aliasChainOf(target)]
  }
}

const examplesIn = (node: Node): Array<Example> => {
  const file = node.getSourceFile()
  const tags = (node.jsDoc ?? []).filter(isJSDoc).flatMap((comment) => [...(comment.tags ?? [])])
  const examples = tags
    .filter(({ tagName }) => tagName.text === "example")
    .map(({ pos, comment }) => ({
      place: `${relative(root, file.fileName)}:${file.text.slice(0, pos).split("\n").length}`,
      text: getTextOfJSDocComment(comment) ?? "",
    }))
  node.forEachChild((child) => void examples.push(...examplesIn(child)))
  return examples
}
