index_format_lib = static_library('eir_index_format',
  files(
    'draft.c',
    'record.c',
    'share.c',
    'time.c',
    'valkey_schema.c',
  ),
  include_directories: src_inc, dependencies: [base_dep])
index_format_dep = declare_dependency(link_with: index_format_lib, include_directories: src_inc,
  dependencies: [base_dep])
