import { type CommentedSeed, type NewFile, seedFile } from "../../../files/new-files.ts"
import { UniqueNames, Variables } from "./names.ts"
import type { Source } from "./read.ts"

/** What an import will write. */
export class Output {
  readonly seeds: Array<NewFile> = []
  /** The ids of the monitors that would alert on other transactions than before. */
  readonly differing: Array<string> = []
  /** The ids of the monitors that only alert more often for one transaction. */
  readonly repeating: Array<string> = []
  /** The ids of the networks that no monitor watches. */
  readonly idle = new Set<string>()
  readonly variables: Variables
  readonly ids = {
    networks: new UniqueNames("-"),
    // The outbox has this id.
    sinks: new UniqueNames("-", ["actions"]),
    lists: new UniqueNames("-"),
    monitors: new UniqueNames("-"),
  }

  constructor(sources: ReadonlyArray<Source>) {
    this.variables = new Variables(sources)
  }

  /** Adds a seed. Its header repeats the notes that the source has by now. */
  add(
    folder: keyof Output["ids"],
    source: Source,
    { definition, header = [], comments = {} }: CommentedSeed & { readonly definition: { readonly id: string } },
  ): void {
    const path = `${folder}/${definition.id}.yaml`
    const notes = folder === "lists" ? [] : source.notes
    const origin = `Imported from OpenZeppelin Monitor, ${source.name}`
    this.seeds.push(seedFile(path, [{ definition, comments, header: [origin, ...header, ...notes] }]))
    source.written.push(path)
  }
}
