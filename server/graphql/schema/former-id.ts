/**
 * The options of an `id` that does not identify its object, and stays for the queries of 0.6.0 and before. Caches such
 * as Apollo's merge the objects of one type that have one `id`, so a resolution would show as its firing.
 */
export const formerId = (successor: string) => ({
  description: `The same as \`${successor}\`.`,
  deprecationReason: `Use \`${successor}\`. Different objects can have this id, so a normalising cache would merge them.`,
})
