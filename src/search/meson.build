search_lib = static_library('eir_search',
  files(
    'arguments.c',
    'definition.c',
    'distance.c',
    'distance_avx2.c',
    'distance_avx512.c',
    'distance_neon.c',
    'document.c',
    'schema.c',
    'vectors.c',
    'vectors_scan.c',
    'vectors_tidy.c',
    'words.c',
  ),
  include_directories: src_inc,
  dependencies: [stemmer_dep, utf8proc_dep, keyspace_dep, types_dep, base_dep])
search_dep = declare_dependency(link_with: search_lib, include_directories: src_inc,
  dependencies: [keyspace_dep, types_dep, base_dep])
