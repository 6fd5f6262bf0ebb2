/** Appends a value to the list under a key. */
export const addTo = <Key, Value>(lists: Map<Key, Array<Value>>, key: Key, value: Value): void => {
  lists.getOrInsert(key, []).push(value)
}
