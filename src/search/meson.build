# libstemmer has no file for pkg-config.
stemmer_dep = meson.get_compiler('c').find_library('stemmer', has_headers: 'libstemmer.h')
utf8proc_dep = dependency('libutf8proc')

search_lib = static_library('eir_search',
  files(
    'arguments.c',
    'definition.c',
    'schema.c',
    'words.c',
  ),
  include_directories: src_inc,
  dependencies: [stemmer_dep, utf8proc_dep, keyspace_dep, types_dep, base_dep])
search_dep = declare_dependency(link_with: search_lib, include_directories: src_inc,
  dependencies: [keyspace_dep, types_dep, base_dep])
