/* Limits the depth, aliases and directives of an operation, as they are once its fragments are written out. */
import {
  type FieldNode,
  type FragmentDefinitionNode,
  type InlineFragmentNode,
  Kind,
  type OperationDefinitionNode,
  type SelectionNode,
  type ValidationContext,
  type ValidationRule,
} from "graphql"
import type { Plugin } from "graphql-yoga"
import { tooComplex } from "./budget.ts"

/** The deepest useful query has 6 levels. */
const MAX_DEPTH = 10
const MAX_ALIASES = 30
const MAX_DIRECTIVES = 50

interface Shape {
  /** The most fields that are nested in each other. */
  readonly depth: number
  readonly aliases: number
  readonly directives: number
}

const EMPTY: Shape = { depth: 0, aliases: 0, directives: 0 }

/** The shape of two selections that stand side by side. */
const combine = (a: Shape, b: Shape): Shape => ({
  depth: Math.max(a.depth, b.depth),
  aliases: a.aliases + b.aliases,
  directives: a.directives + b.directives,
})

/** Measures the operations of one document. It walks each fragment once, so its time is linear in the text. */
class Shapes {
  readonly #context: ValidationContext
  readonly #fragments = new Map<string, Shape>()

  constructor(context: ValidationContext) {
    this.#context = context
  }

  /** The shape of a node's directives and selections. */
  of(node: OperationDefinitionNode | FragmentDefinitionNode | InlineFragmentNode | FieldNode): Shape {
    let shape = { ...EMPTY, directives: node.directives?.length ?? 0 }
    for (const selection of node.selectionSet?.selections ?? []) shape = combine(shape, this.#ofSelection(selection))
    return shape
  }

  #ofSelection(node: SelectionNode): Shape {
    switch (node.kind) {
      case Kind.FIELD:
        return this.#ofField(node)
      case Kind.INLINE_FRAGMENT:
        return this.of(node)
      case Kind.FRAGMENT_SPREAD:
        return combine({ ...EMPTY, directives: node.directives?.length ?? 0 }, this.#ofFragment(node.name.value))
    }
  }

  #ofField(node: FieldNode): Shape {
    const { depth, aliases, directives } = this.of(node)
    // The usual query of introspection is deeper than the limit, and a rule of graphql-js bounds it.
    const isIntrospection = node.name.value === "__schema"
    // Clients such as Relay add aliases of `__typename`, which cost next to nothing.
    const isAliased = node.alias !== undefined && node.name.value !== "__typename"
    return { depth: isIntrospection ? 0 : depth + 1, aliases: isAliased ? aliases + 1 : aliases, directives }
  }

  /** An unknown fragment is empty, and so is one where it spreads itself. Rules of graphql-js refuse both. */
  #ofFragment(name: string): Shape {
    const known = this.#fragments.get(name)
    if (known !== undefined) return known
    this.#fragments.set(name, EMPTY)
    const fragment = this.#context.getFragment(name)
    const shape = fragment == null ? EMPTY : this.of(fragment)
    this.#fragments.set(name, shape)
    return shape
  }
}

const checkShape = ({ depth, aliases, directives }: Shape): void => {
  if (depth > MAX_DEPTH)
    throw tooComplex(
      `The operation has more than ${MAX_DEPTH} levels of fields, which is the limit. Nest fewer fields.`,
    )
  if (aliases > MAX_ALIASES)
    throw tooComplex(`The operation has more than ${MAX_ALIASES} aliases, which is the limit. Split it into several.`)
  if (directives > MAX_DIRECTIVES)
    throw tooComplex(
      `The operation has more than ${MAX_DIRECTIVES} directives, which is the limit. Put fields with the same condition into one fragment.`,
    )
}

/** Throws its error at the start of the document instead of reporting it, so that the other rules spend no time on it. */
const shapeRule: ValidationRule = (context) => ({
  Document: ({ definitions }) => {
    const shapes = new Shapes(context)
    for (const definition of definitions) {
      if (definition.kind === Kind.OPERATION_DEFINITION) checkShape(shapes.of(definition))
    }
  },
})

/** Refuses a document with TOO_COMPLEX if one of its operations is too deep, or has too many aliases or directives. */
export const shapeLimits: Plugin = {
  onValidate: ({ addValidationRule }) => addValidationRule(shapeRule),
}
